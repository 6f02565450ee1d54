/// In this module `Task` means Swift's task, not Cluster's task of a service.
typealias Task = _Concurrency.Task
