"""swarm_comparison.py TERCET SWARM IMAGE: sends the same requests to two sockets, and prints the differences as JSON.

It runs on a manager whose engine is a Swarm of one node. The result maps each path that differs to one pair of values.
"""

import json
import random
import sys
import time

import docker

# Values that no two clusters share. Only their presence is compared.
OWN = {"ID", "Id", "Index", "CreatedAt", "UpdatedAt", "Created", "Timestamp", "ServiceID", "NodeID", "ContainerID"}
SECOND = 10**9


def specification(generator, name, image, ids):
    """A service without tasks, with the fields of API 1.41. Some have their zero value, or are null."""

    def some(**choices):
        return {key: generator.choice(values) for key, values in choices.items() if generator.random() < 0.6}

    def subset(*values):
        return [generator.sample(values, generator.randint(0, len(values)))]

    def policy():
        return some(
            Parallelism=[0, 2],
            Delay=[0, SECOND],
            Monitor=[0, SECOND],
            FailureAction=["", "continue"],
            MaxFailureRatio=[0, 0.3],
            Order=["", "start-first"],
        )

    def reference(kind, source):
        file = {"Name": generator.choice([source, f"/etc/{source}"]), "UID": "33", "GID": "0", "Mode": 0o440}
        return subset({"File": file, f"{kind}ID": ids[source], f"{kind}Name": source})

    volume = some(NoCopy=[True, False], Labels=[{"a": "b"}], DriverConfig=[{"Name": "nfs", "Options": {"o": "x"}}])
    container = {"Image": image} | some(
        Labels=[{}, {"a": ""}, None],
        Command=subset("sh", ""),
        Args=subset("--password=hunter22", "$HOME"),
        Env=subset("Z=1", "A=", "A=twice", "UNSET"),
        Hostname=["", "h-{{.Task.Slot}}"],
        Dir=["/srv/"],
        User=["1:2"],
        Groups=subset("7", "adm"),
        Init=[True, False, None],
        TTY=[True, False],
        OpenStdin=[True, False],
        ReadOnly=[True, False],
        StopSignal=["quit"],
        StopGracePeriod=[0, SECOND],
        Privileges=[{}, None],
        Healthcheck=[{"Test": ["NONE"]}, {"Test": ["CMD-SHELL", "true"], "Interval": SECOND, "Retries": 0}],
        Hosts=subset("192.0.2.1 b a", "::1 six"),
        DNSConfig=[{}, {"Nameservers": ["192.0.2.9", "192.0.2.1"], "Search": [], "Options": ["ndots:2"]}],
        Mounts=subset(
            {"Type": "volume", "Source": "data", "Target": "/data", "VolumeOptions": volume},
            {"Source": "/etc", "Target": "/host", "ReadOnly": True, "BindOptions": {"Propagation": "rslave"}},
            {"Type": "tmpfs", "Target": "/t", "TmpfsOptions": {"SizeBytes": 4096}},
        ),
        Secrets=reference("Secret", "key"),
        Configs=reference("Config", "page"),
        Sysctls=[{"net.core.somaxconn": "100"}],
        CapabilityAdd=subset("CAP_NET_ADMIN", "CHOWN"),
        CapabilityDrop=subset("ALL"),
        Ulimits=subset({"Name": "nofile", "Soft": 1, "Hard": 2}, {"Name": "core"}),
    )
    task = {"ContainerSpec": container} | some(
        Resources=[some(Limits=[{}, {"NanoCPUs": SECOND, "Pids": 9}], Reservations=[{}, {"MemoryBytes": 1 << 23}])],
        RestartPolicy=[some(Condition=["", "none"], Delay=[0, SECOND], MaxAttempts=[0, 3], Window=[0, SECOND])],
        Placement=[some(Constraints=subset("node.role==manager", "node.labels.a != b"), MaxReplicas=[0, 2])],
        Networks=subset({"Target": "front"}, {"Target": ids["back"], "Aliases": ["z", "y"]}),
        LogDriver=[{"Name": "local"}, {"Name": "json-file", "Options": {"max-size": "1m"}}],
        ForceUpdate=[0, 3],
    )
    # Ports of the routing mesh would need IPVS.
    ports = subset({"TargetPort": 53, "PublishedPort": 5353, "Protocol": "udp", "PublishMode": "host", "Name": "dns"})
    return {"Name": name, "TaskTemplate": task, "Mode": {"replicated": {"Replicas": 0}}} | some(
        Labels=[{}, {"team": "web", "traefik.enable": "true"}],
        UpdateConfig=[policy()],
        RollbackConfig=[policy()],
        EndpointSpec=[some(Mode=["", "dnsrr"], Ports=ports)],
    )


class Cluster:
    def __init__(self, socket):
        self.api = docker.APIClient(socket, version="auto")
        self.ids = {}

    def post(self, path, body, **query):
        response = self.api.post(f"{self.api.base_url}/v{self.api.api_version}{path}", json=body, params=query)
        if not response.ok:
            raise SystemExit(f"POST {path} {json.dumps(body)}: {response.text}")
        return response.json()

    def update(self, name, body, **query):
        """Swarm's own allocations may change the version meanwhile."""
        time.sleep(0.2)
        self.post(f"/services/{name}/update", body, version=self.api.inspect_service(name)["Version"]["Index"], **query)

    def first_task(self, service, state):
        for _ in range(120):
            found = [each for each in self.api.tasks({"service": service}) if each["Status"]["State"] == state]
            if found and (state != "pending" or "Err" in found[0]["Status"]):
                return found[0]
            time.sleep(0.5)
        raise SystemExit(f"{service} has no task that is {state}: {self.api.tasks({'service': service})}")

    def documents(self, image):
        """Yields the kind and the document of each answer."""
        api = self.api
        options = {"com.docker.network.driver.mtu": "1400"}
        self.ids["front"] = api.create_network("front", "overlay", options, attachable=True, labels={"a": "b"})["Id"]
        self.ids["back"] = api.create_network("back", "overlay", internal=True)["Id"]
        self.ids["key"] = api.create_secret("key", "hunter22", labels={"a": "b"})["ID"]
        self.ids["page"] = api.create_config("page", "{{ .Task.ID }}", templating={"name": "golang"})["ID"]
        for name in "front", "back", "ingress":
            yield "Network", api.inspect_network(name)
        yield "Secret", api.inspect_secret("key")
        yield "Config", api.inspect_config("page")
        yield "Swarm", api.inspect_swarm()
        yield "Info", api.info()["Swarm"]
        yield "Node", api.inspect_node(api.info()["Swarm"]["NodeID"])
        for seed in range(30):
            generator, name = random.Random(seed), f"random{seed}"
            self.post("/services/create", specification(generator, name, image, self.ids))
            yield "Service", api.inspect_service(name)
            self.update(name, specification(generator, name, image, self.ids))
            yield "Service", api.inspect_service(name, insert_defaults=True)
            self.update(name, api.inspect_service(name)["Spec"], rollback="previous")
            yield "Service", api.inspect_service(name)
            api.remove_service(name)
        container = {"Image": image, "Command": ["httpd", "-f"], "StopSignal": "SIGKILL"}
        for state, role in ("running", "manager"), ("pending", "worker"):
            task = {"ContainerSpec": container, "Placement": {"Constraints": [f"node.role=={role}"]}}
            self.post("/services/create", {"Name": state, "TaskTemplate": task})
            yield "Task", self.first_task(state, state)
            api.remove_service(state)

    def leaves(self, value, path):
        """The values by path, collected over lists. Null is absent, as is an empty object outside a `Spec`."""
        if isinstance(value, dict) and (value or "Spec" not in path.rpartition(".")[0]):
            found = {}
            for key, member in value.items():
                if member is not None:
                    found |= {f"{path}.{key}": "present"} if key in OWN else self.leaves(member, f"{path}.{key}")
            return found
        if isinstance(value, list):
            found = {}
            for item in value:
                for key, member in self.leaves(item, path).items():
                    found.setdefault(key, []).append(member)
            return found
        return {path: next((name for name, known in self.ids.items() if known == value), value)}


def main(tercet, swarm, image):
    clusters = [Cluster(tercet), Cluster(swarm)]
    ours, theirs = ([each.leaves(value, kind) for kind, value in each.documents(image)] for each in clusters)
    differences = {}
    for one, other in zip(ours, theirs, strict=True):
        for path in one.keys() | other.keys():
            if one.get(path) != other.get(path):
                differences.setdefault(path, [one.get(path), other.get(path)])
    print(json.dumps({"compared": sum(map(len, theirs)), "differences": differences}, sort_keys=True))


if __name__ == "__main__":
    main(*sys.argv[1:])
