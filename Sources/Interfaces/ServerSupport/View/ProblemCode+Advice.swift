import Cluster

extension Problem {
  /// The operator's next step, in a sentence or two. `deploy/docs/troubleshooting.md` says more.
  var nextStep: String {
    let subject = subject ?? "NAME"
    let node = node ?? "the node"
    return switch code {
    case .noQuorum:
      "Start the unreachable managers, or repair the links to them. Until then nothing can be changed, and there is no failover."
    case .noLeader: "An election takes about a second. If this lasts, run `tercet doctor`."
    case .statusStale: "Ask another manager with --manager."
    case .linkCut: "Both machines run. Check the route and firewalls between them with `tercet doctor`."
    case .managerUnreachable: "Check that its tercetd runs, and test the links with `tercet doctor`."
    case .managerQuarantined:
      "Bring back its original disk, or run `tercet machine remove \(subject)` and add the machine again."
    case .managerReverted:
      "It returns by itself once it has heard all other managers and caught up. If that cannot happen, do what the message says."
    case .logStoreDamaged:
      "It does not rejoin by itself. Check the disk of \(node), run `tercet machine remove \(subject)`, and add the machine again."
    case .logStoreRefused:
      "Apply the remedy in the message on \(node), and confirm it with `tercetd --check`."
    case .managerChangeWaiting: "Start the managers that it waits for, and watch `tercet manager ls`."
    case .featureLevelHeld: "Upgrade or start the remaining managers."
    case .zoneLost:
      "Send visitors to the other zones, and check this zone's power and links. Its nodes rejoin once tercetd runs. For one that is gone for good, see `tercet machine add --replace` and `tercet machine remove`."
    case .nodeLost:
      "Check the machine, its links and its tercetd. It rejoins once tercetd runs; if that does not start, "
        + "`tercetd --check` tells why. If it is gone for good, release the services that are pinned to it: "
        + "`tercet release STACK/SERVICE --restore` starts one from its backups, and without --restore it starts "
        + "empty. Then run `tercet machine remove \(subject)`, or "
        + "`tercet machine add root@HOST --zone ZONE --replace \(subject)`; add --witness or --worker if it was one."
    case .nodeDrained: "When the work on it is done, run `tercet node activate \(subject)`."
    case .nodeAddressMissing:
      "Give \(node) its address back, or run `tercet node move NEW_ADDRESS` there as root."
    case .nodeCertificateInvalid:
      "If the clocks are right, copy manager.pem or worker.pem from /etc/tercet on \(node) to an admin's machine, run "
        + "`tercet authority renew FILE`, put it back, and restart tercetd."
    case .nodeRejected:
      "Run `tercetd --check` on \(node), and check its clock and which machine has its address."
    case .packetsDropped: "Apply the remedy in the message. Stalled connections recover by themselves."
    case .hostKeepsChanging:
      "Find the firewall or network manager on \(node) that does this, and make it leave Tercet's settings alone."
    case .hostUnfit: "Apply the remedy in the message on \(node)."
    case .dockerNetworkMissing:
      "Run `tercet node drain \(node)`, then `systemctl restart docker` there, then `tercet node activate \(node)`. Remove "
        + "`flush ruleset` from its /etc/nftables.conf."
    case .outsideUnreachable:
      "Check the uplink and `outside.targets`, and send visitors to a zone that is reachable."
    case .dockerUnavailable: "Check `systemctl status docker` on \(node)."
    case .nodeFailing: "Remove that cause on \(node). Its share of the tasks returns by itself."
    case .balancerFailed: "Remove that cause on \(node); Tercet retries by itself."
    case .fallbackUsed: "Nothing, unless it repeats. It is shown for an hour."
    case .receiverFailing:
      "Repair the receiver, or change it with `tercet cluster settings`. Then run `tercet alert test`."
    case .receiverMissing: "Give the receiver to all managers, as with `tercet cluster settings webhook=-`."
    case .restartDue: "Run `tercet maintain --pending`, which drains each such node and restarts them."
    case .diskFilling: "Free space or inodes on \(node), or enlarge the disk. Never delete WAL files."
    case .clockWrong:
      "Compare the clocks with `tercet doctor`, and run an NTP client on every node, such as systemd-timesyncd or chrony."
    case .limitReached:
      "Look for a leak, or raise the limit: `deploy.resources.limits.pids` or `ulimits` for a service, and the "
        + "systemd unit or the sysctl on a node."
    case .serverRestarted: "Find the reason in `journalctl` on \(node). It is shown for an hour."
    case .nodeCertificateExpiring: "Run `tercet doctor`, which gives the steps to renew it."
    case .operatorKeyExpiring:
      "If it is still needed, replace it with `tercet operator add` and `tercet join`. Then run `tercet operator revoke NAME --key ID`."
    case .authorityExpiring:
      "It cannot be renewed, and all certificates end with it. Move to a new cluster with `tercet cluster recover` before then."
    case .other, .unrecognized: "Follow the message, and read `journalctl -u tercetd` on \(node)."
    case .packetLoss: "Check the network interface of \(node) with `ip -s link`, and the route with `mtr`."
    case .nodeStarved:
      "Check \(node) for a CPU quota, steal time and swapping, or move work away with `tercet node drain`."
    case .diskSlow:
      "Find the load on \(node) with `iostat -x 1`, and check the provider's limits for the disk."
    case .serviceDegraded: "If this lasts, read `tercet ps` and `tercet logs \(subject)`."
    case .serviceDown: "Read `tercet ps` and `tercet logs \(subject)`."
    case .serviceErrors:
      "Read `tercet logs \(subject)`, also with `--failed-requests`. If an update caused this, run `tercet rollback \(subject)`."
    case .crashLoop: "Read `tercet logs \(subject)`, and deploy a fix."
    case .outOfMemory:
      "Compare the memory limits with the use in `tercet top`. `journalctl -k` on \(node) names the killed processes."
    case .hostDown: "Read `tercet uptime` and `tercet logs \(subject)`."
    case .siteDown: "Read `tercet uptime`. If the service is healthy, check DNS and the path to the cluster."
    case .siteCertificateExpiring: "Renew the certificate that this URL serves."
    case .visitorsImpaired: "If this lasts, run `tercet doctor`."
    case .portClosed: "Correct or remove the port in the stack file, or let the service listen on 0.0.0.0."
    case .protectionIneffective: "Make the edit that the message names, and deploy the stack."
    case .siteSplit: "Repair the link. Then `tercet move` the volumes into one zone that has every database."
    case .serviceBeganEmpty:
      "Give the path a named volume and copy the kept files into it, or label the service `tercet.disposable-volumes=true`."
    case .servicePinned:
      "Bring the node back. Release the service only if it can do without its latest data. With `x-shared`, a "
        + "volume of uploads pins no service."
    case .taskUnplaceable: "Add capacity, or change the service's constraints, reservations or replicas."
    case .taskRestartLimit:
      "Read `tercet logs \(subject)`, then deploy a fix or run `tercet restart \(subject)`."
    case .restartUnstated:
      "Deploy it with `restart: 'no'` if it is to run once, or with `restart: always` if it is to run again."
    case .containerFailed: "Remove that cause on \(node); Tercet retries by itself."
    case .imagePullFailed: "Check the image's name, the registry and its login, or use `tercet image push`."
    case .imageMissing: "If this stays, deploy again with `--with-registry-auth`, or use `tercet image push`."
    case .rolloutPaused:
      "Read `tercet logs \(subject)`, then deploy a fix or run `tercet rollback \(subject)`."
    case .rolloutRolledBack: "Read `tercet logs \(subject)`, and deploy a fix."
    case .jobFailed: "Read `tercet job history \(subject)` and `tercet job logs \(subject)`."
    case .jobWaiting: "Remove that cause, or abandon the run with `tercet job stop \(subject)`."
    case .jobOverrunning:
      "Read `tercet job logs \(subject)`. `tercet job stop \(subject)` ends the run; the label tercet.job.time-limit "
        + "ends later ones."
    case .jobKeepsFailing: "Read `tercet job logs \(subject)`. The next attempt uses a corrected deploy."
    case .jobClockAhead:
      "Check the clocks with `tercet doctor`. Meanwhile `tercet job run \(subject)` starts a run."
    case .databaseNotWritable: "A failover takes seconds. If this lasts, read `tercet db status \(subject)`."
    case .databaseNotReplicated:
      "Keep the primary running. If the secondary's lag in `tercet db status \(subject)` does not shrink, run `tercet doctor`."
    case .databaseReplicationStalled:
      "Keep the primary running. Test the link with `tercet doctor`, and read `tercet db logs \(subject)`."
    case .databasePrimaryLost:
      "Bring the primary back. Accept lost commits only if it is gone for good, and switched off."
    case .databaseCopyBehind:
      "Bring the newer data back. Accept lost commits only if it is gone for good."
    case .databaseHistoriesConflict:
      "Choose the copy whose commits matter more. The other one is kept, so that you can merge its changes."
    case .databaseWritesBlocked:
      "Bring the secondary back, or set relax_after to a duration in the stack file and deploy it."
    case .databaseUnplaceable:
      "Add `postgres` to tercetd.yaml on a node of that zone, or change the database's zones."
    case .databaseDirectoryInUse:
      "If it is this database's only copy, run `tercet db adopt \(subject)`. Otherwise stop its server, and move the directory away."
    case .databaseHeldBack: "Check that node's link and disk with `tercet doctor`. It rejoins by itself."
    case .databaseManagerAway: "Start tercetd on \(node), or a failover follows."
    case .databaseMovePending: "Repair the uplink, or wait for the move."
    case .databaseCopyFailed: "Remove that cause; Tercet retries the copy by itself."
    case .databaseStepFailed: "Read `tercet db logs \(subject)`; Tercet retries by itself."
    case .postgresUnavailable:
      "Check the `postgres` section of tercetd.yaml and the data directory on \(node)."
    case .databaseHung: "Tercet fails over or restarts it. Check the disk of \(node)."
    case .databaseDiskFull: "Free space on \(node) or enlarge the volume. Never delete WAL files."
    case .databaseOverloaded: "Find the load or the blocking session with `tercet db activity \(subject)`."
    case .databaseCrashed:
      "Read `tercet db logs \(subject)`, and `journalctl -k` on \(node). If memory ran out, lower work_mem or max_connections."
    case .databaseFenced: "Restore its link to the leader or the secondary; the fence then lifts by itself."
    case .databaseDamaged: "Check the disk of \(node), and read `tercet db status \(subject)`."
    case .databaseUnsafe: "Apply the remedy in the message."
    case .databaseCollationMismatch:
      "Run the same system release on both nodes, then rebuild the indexes on text with REINDEX."
    case .databaseWraparound:
      "Remove the blocker that the message names; autovacuum then catches up. A restart or a failover does not help."
    case .databaseReplayLag:
      "Check the disk and the load of \(node), and long queries there. A switchover waits for the replay."
    case .databaseForeignSlot:
      "Drop the slot with the statement in the message, or make its consumer catch up."
    case .databasePreparedTransaction:
      "Ask the application's transaction manager for its outcome, then commit it or roll it back."
    case .databaseMachineDiffers: "Install the same packages, locales and text search files on both nodes."
    case .databaseSettingsDiffer:
      "Move the settings to `parameters` in the stack file, and reset them on \(node)."
    case .databaseWarning: "Follow the message. A warning about commits or requests ends after an hour."
    case .databasePaused: "When the work on it is done, run `tercet db resume \(subject)`."
    case .databaseParametersRejected: "Correct the parameters in the stack file, and deploy it."
    case .databaseRestartPending: "Restart it at a quiet time: the primary's clients are disconnected."
    case .backupArchiveFailed: "Make the repository writable from the primary's node, before WAL is dropped."
    case .backupGap: "Wait for the backup that follows by itself."
    case .backupBadPages: "Check the node's disk, then switch to the secondary or restore."
    case .backupFailed:
      "Run the command that it names, or remove that cause; a failed backup is retried by itself."
    case .backupMissing: "Wait for the backup that follows by itself."
    case .backupOverdue:
      "Remove the cause that it names; otherwise `tercet backup create \(subject)` shows it."
    case .backupWarning: "Remove that cause, then run `tercet backup create \(subject)`."
    case .backupDrillFailed: "Remove that cause, then run `tercet backup verify \(subject)`."
    case .backupRepositoryNotShared:
      "Remove that cause: both nodes must read and write one repository. Tercet checks this again by itself."
    case .recoveryUnconfirmed:
      "After a real disaster, run `tercet cluster confirm`. After a rehearsal, delete the machines."
    case .restoreAwaited: "Run the command that it names."
    case .restoreOverdue: "Repair that node, or repeat the restore with `--node`."
    case .volumeMismatch:
      "Mount its disk, restore it with `tercet backup restore --in-place`, or choose a copy with `tercet volume accept`."
    case .volumesSplit:
      "Bring its volumes to one node with `tercet move`, or give those with uploads `x-shared`."
    case .volumeUnlocated:
      "Compare the copies in `tercet volume ls`, and choose one with `tercet volume accept`."
    case .replicasShareVolume:
      "Merge the copies, and constrain the service to one node. Giving the volume `x-shared` then lets it run "
        + "anywhere. Mark a cache with `x-disposable` instead."
    case .volumeFailed: "Remove that cause; the node tries again by itself."
    case .sharingFailed:
      "Remove that cause; Tercet tries again by itself. The local files are unchanged."
    case .mountFailed:
      "Check the volume's database with `tercet db status`, and JuiceFS on \(node) with `tercet doctor`. The node "
        + "tries again by itself."
    case .mountRestarted:
      "Nothing, unless it repeats: then look for killed processes in `journalctl -k` on \(node). It is shown for "
        + "five minutes."
    case .certificateNotIssued: "Watch `tercet certificate ls`. If it has no issuer, name one."
    case .certificateUnfit: "Replace the secrets that `tercet.route.certificate` names, or remove that label."
    case .certificateOrderFailed:
      "Remove that cause. The order is retried by itself, or now by `tercet certificate renew \(subject)`."
    case .certificateExpiring: "Read `tercet certificate ls`, then run `tercet certificate renew \(subject)`."
    case .certificateRefused: "Give the route a chain and its unencrypted key, both as PEM."
    case .certificateNotInUse: "Repair that service's rollout before the earlier certificate expires."
    case .cacheUnreachable: "Check Varnish on \(node). It catches up on purges by itself."
    case .varnishUnavailable: "Check Varnish and the `varnish` section of tercetd.yaml on \(node)."
    case .cacheBehind: "Watch it catch up in `tercet cache ls`."
    case .cacheStale:
      "Follow the message: repair the backend that it names, or get the cache's task replaced."
    case .purgeFailed: "Check the cache's VCL; Tercet retries by itself."
    case .purgeIneffective:
      "Correct the VCL or the client as the message says, then run `tercet cache flush`."
    case .purgeHeaderUnlisted:
      "List the header if the site's VCL needs it. Otherwise nothing; it is shown for an hour."
    case .cacheNameConflict:
      "Change varnish.name in tercetd.yaml on one of the nodes, and restart its tercetd."
    case .ingressMoveDelayed:
      "Read `tercet ingress`, and `tercet log` for the reasons of the last moves. Tercet continues by itself."
    case .ingressUnheld: "A move takes a second. If this lasts, read `tercet ingress`."
    case .ingressFailed: "Remove that cause on \(node), or correct x-ingress; Tercet retries by itself."
    case .ingressAddressInUse: "Remove the address from that machine, or choose another in x-ingress."
    case .ingressUnguarded: "Open that port in the firewalls of all nodes, the witness included."
    case .networkFailed: "Follow the message, and test the links with `tercet doctor`."
    case .networkNotActive: "Read `tercet network ls`."
    case .networkNotJoined: "Run `tercet network join`, which replaces those tasks."
    case .networkNotEncrypted: "Install WireGuard on the nodes that it waits for."
    case .networkKeyConflict: "Delete wireguard.key in the data directory of \(node)."
    case .dataPathBroken: "Run `tercet doctor`, which gives the remedy for this cause."
    case .dataPathUnknown: "Run tercetd on \(node) as root with all capabilities, and load the veth module."
    }
  }
}
