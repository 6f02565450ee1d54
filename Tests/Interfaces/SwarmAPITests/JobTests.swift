import Cluster
import Manager
import Testing

@testable import SwarmAPI

@Suite struct JobTests {
  @Test("a job has Swarm's job mode, its iteration and its completed tasks")
  func job() throws {
    var scene = Scene()
    let name = ServiceName(stack: "jobs", service: "pack")
    var service = Service(name: "pack", template: TaskTemplate(image: "pack:1"), mode: .replicated(2))
    service.job = Job(runsOnDeploy: true)
    scene.apply(.deploy(Stack(name: "jobs", services: [service])))
    let revision = scene.view.state.appliedIndex
    scene.apply(
      .job(
        name,
        .start(run: 1, [1, 2].map { Assignment(service: name, slot: $0, node: "a", revision: revision) })))
    scene.report(.serving, on: "a")
    scene.apply(.job(name, .endTask(scene.view.state.tasks(of: name)[0].id, .succeeded, message: "")))

    let services = try scene.get(#"/services?status=true&filters={"mode":["replicated-job"]}"#)
    #expect(services.values("Spec/Name") == ["jobs_pack"])
    #expect(services.values("Spec/Mode/ReplicatedJob/TotalCompletions") == ["2"])
    #expect(services.values("JobStatus/JobIteration/Index") == ["1"])
    #expect(services.values("JobStatus/LastExecution") == ["1970-01-02T00:00:00Z"])
    for key in ["Running", "Desired", "Completed"] {
      #expect(services.values("ServiceStatus/\(key)Tasks") == ["1"])
    }
    let tasks = try scene.get(#"/tasks?filters={"service":["jobs_pack"]}"#)
    #expect(tasks.values("Status/State") == ["complete", "running"])
    #expect(tasks.values("DesiredState") == ["complete", "complete"])
    #expect(tasks.values("JobIteration/Index") == ["1", "1"])
  }

  @Test("the jobs of update commands are no services to Docker, and a failure pauses the update")
  func updateCommands() throws {
    var scene = Scene()
    var service = Service(name: "web", template: TaskTemplate(image: "web:1"))
    service.updateCommands = UpdateCommands(before: ["migrate"])
    scene.apply(.deploy(Stack(name: "hooks", services: [service])))
    let path = #"/services?filters={"name":["hooks_"]}"#
    #expect(try scene.get(path).values("Spec/Name") == ["hooks_web"])
    #expect(try scene.get(path).values("UpdateStatus/State") == ["updating"])
    scene.apply(.job(ServiceName(stack: "hooks", service: "web-before-update"), .stop))
    #expect(try scene.get(path).values("UpdateStatus/State") == ["paused"])
  }
}
