# An alert with severity `page` needs somebody at once, even at night. One with severity `ticket`
# can wait until the next day. `nokv status` shows the same problems, and
# docs/reference/metrics-and-alerts.md describes how to solve them.
#
# Only the leader of PD has the metrics of the cluster. `without (instance)` keeps an alert the same
# when the leader changes, and `last_over_time` bridges the gap, which would restart a long `for`.
#
# With service discovery, a pod that is gone has no `up` at all. So each rule with `up == 0` also
# fires, for a day, after a cluster has lost the last target of the job.
groups:
  - name: nokv
    rules:
      - alert: NokvRegionWithoutLeader
        expr: max without (instance) (nokv_pd_region_without_leader_seconds) > 0
        labels:
          severity: page
        annotations:
          summary: Region {{ $labels.region }} has no leader
          description: >-
            Its keys can't be read or written. The region needs a majority of its stores: start the
            stores that `nokv status` shows as silent.

      - alert: NokvStoreSilent
        expr: max without (instance) (nokv_pd_store_up == 0 and nokv_pd_store_replicas > 0)
        for: 10s  # A restart takes less time than this.
        labels:
          severity: page
        annotations:
          summary: Store {{ $labels.store }} does not report to PD
          description: Start the store again. Until then, its regions stop working if one more store fails.

      - alert: NokvStoreFailing
        expr: max without (instance, cause) (nokv_pd_store_probe_failing or nokv_pd_store_fault{cause="requests_fail"}) == 1
        for: 30s
        labels:
          severity: page
        annotations:
          summary: Writes or reads through store {{ $labels.store }} fail
          description: The store runs, but may not serve clients. `nokv status` has the cause and the next step.

      - alert: NokvProcessUnhealthy
        expr: nokv_health_fault == 1
        for: 30s
        labels:
          severity: ticket
        annotations:
          summary: The process at {{ $labels.instance }} has the fault {{ $labels.cause }}
          description: Others take over its work if they can. `nokv status` has the next step.

      # Prometheus can't scrape a store that has no descriptors left, but PD still hears from it.
      - alert: NokvStoreUnhealthy
        expr: >-
          max without (instance) (nokv_pd_store_fault{cause!~"probe_fails|requests_fail"}) == 1
          unless on (cluster, namespace, release, cause) nokv_health_fault{job="nokv-store"} == 1
        for: 30s
        labels:
          severity: ticket
        annotations:
          summary: Store {{ $labels.store }} has the fault {{ $labels.cause }}
          description: Other stores lead its regions if they can. `nokv status` has the next step.

      # The verdict of `nokv status` also covers problems without a rule, such as a broken link.
      - alert: NokvClusterUnhealthy
        expr: max without (instance) (last_over_time(nokv_pd_health_level[30s])) >= 2
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: The cluster has had a problem for 5 minutes
          description: The command `nokv status` names it, with the next step.

      - alert: NokvNoSpareStore
        expr: >-
          max without (instance) (last_over_time(nokv_pd_spare_stores[30s])) <= 0
          and count without (store) (max without (instance) (last_over_time(nokv_pd_store_up[30s]))) >= 3
        for: 30m  # An unreachable store has its own alert, and a rolling restart takes some time.
        labels:
          severity: ticket
        annotations:
          summary: Some keys become unavailable if one more store fails
          description: Stop no store. `nokv status` says which store to start, or which region lacks a replica.

      - alert: NokvStoreDiskFull
        expr: max without (instance) (nokv_pd_store_disk_full) == 1
        labels:
          severity: page
        annotations:
          summary: The disk of store {{ $labels.store }} is full
          description: The store refuses writes until there is enough free space. Delete other files, or enlarge the disk.

      - alert: NokvStoreDiskNearlyFull
        expr: >-
          max without (instance) (last_over_time(nokv_pd_store_disk_available_bytes[30s]))
          < 0.1 * max without (instance) (last_over_time(nokv_pd_store_disk_capacity_bytes[30s]))
          or max without (instance) (last_over_time(nokv_pd_store_disk_available_bytes[30s])) < 2 * 512 * 1024 * 1024
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: Store {{ $labels.store }} has {{ $value | humanize1024 }}B of disk left
          description: With less than 512 MiB the store refuses writes. Delete other files, or enlarge the disk.

      - alert: NokvStoreDiskHangs
        expr: nokv_store_disk_wait_seconds > 5
        labels:
          severity: page
        annotations:
          summary: The disk of the store at {{ $labels.instance }} hangs
          description: A write has been waiting for {{ $value | humanizeDuration }}. Look for disk errors in the system log.

      - alert: NokvStoreDiskSlow
        expr: max without (instance) (nokv_pd_store_disk_slow) == 1
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: The disk of store {{ $labels.store }} is slow
          description: Other stores lead its regions. Look for other load on the disk, or replace the store.

      - alert: NokvTimestampsAhead
        expr: max without (instance) (nokv_pd_timestamp_lead_seconds) > 60
        labels:
          severity: ticket
        annotations:
          summary: Timestamps are {{ $value | humanizeDuration }} ahead of PD's clock
          description: Writes work, but keys with a date of expiry expire too early. Check the clocks of all machines.

      - alert: NokvReplicaLeftBehind
        expr: max without (instance) (last_over_time(nokv_pd_store_replicas_left_behind[30s])) > 0
        for: 15m
        labels:
          severity: page
        annotations:
          summary: "{{ $value }} replicas on store {{ $labels.store }} still need a Raft snapshot"
          description: >-
            The store was away for too long. It gets snapshots from other stores once it runs.
            Until then they stop working if one more store fails.

      - alert: NokvReplicaCatchingUp
        expr: max without (instance) (last_over_time(nokv_pd_store_replicas_catching_up[30s])) > 0
        for: 15m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $value }} replicas on store {{ $labels.store }} have been behind for 15 minutes"

      - alert: NokvReplicaDiffers
        expr: increase(nokv_store_replicas_different_total[1d]) > 0
        labels:
          severity: ticket
        annotations:
          summary: A replica failed the consistency check, and was replaced
          description: >-
            The log of the store at {{ $labels.instance }} names the region and the store of the replica.
            If the same store is named again, replace its machine.

      - alert: NokvReplicasDisagree
        expr: increase(nokv_store_undecided_comparisons_total[1d]) > 0
        labels:
          severity: page
        annotations:
          summary: Replicas of a region differ, and no majority agrees
          description: The log of the store at {{ $labels.instance }} names the region and its stores.

      - alert: NokvDamageFound
        expr: time() - (nokv_scrub_last_damage_timestamp_seconds > 0) < 24 * 3600
        labels:
          severity: ticket
        annotations:
          summary: The process at {{ $labels.instance }} has found damage in its files
          description: Its log names the file. Check its disk, and replace it if this happens again.

      - alert: NokvDamageNotRepaired
        expr: nokv_scrub_damaged_files > 0
        for: 15m
        labels:
          severity: page
        annotations:
          summary: The process at {{ $labels.instance }} has {{ $value }} damaged files
          description: The dashboard has the next step. A store needs a good replica to repair them.

      - alert: NokvScrubStalled
        expr: time() - (nokv_scrub_pass_began_timestamp_seconds > 0) > 7 * 24 * 3600
        labels:
          severity: ticket
        annotations:
          summary: The scrub at {{ $labels.instance }} has not finished in {{ $value | humanizeDuration }}
          description: Read the log there, and look for other load on the disk.

      - alert: NokvWatchStuck
        expr: nokv_store_watch_stuck_seconds > 60
        labels:
          severity: ticket
        annotations:
          summary: A watch at {{ $labels.instance }} is stuck for {{ $value | humanizeDuration }}
          description: The dashboard and nokv status name the region or the lock.

      - alert: NokvWatchLags
        expr: nokv_store_watch_lag_seconds > 120 unless nokv_store_watch_stuck_seconds > 60
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: A consumer of a watch at {{ $labels.instance }} is {{ $value | humanizeDuration }} behind
          description: Make the consumer faster, or raise --gc-lag of PD before its history is collected.

      - alert: NokvRepairStuck
        expr: >-
          max without (instance) (last_over_time(nokv_pd_replicas_to_replace[30s])) > 0
          and sum without (instance) (increase(nokv_pd_replicas_replaced_total[1h])) == 0
        for: 1h
        labels:
          severity: ticket
        annotations:
          summary: PD can't replace {{ $value }} replicas of lost or draining stores
          description: >-
            Usually there are too few stores, or their disks are full. `repair_explanation` in PD's
            /debug/vars says what PD waits for.

      - alert: NokvBalanceStuck
        expr: >-
          max without (instance) (last_over_time(nokv_pd_bytes_to_move[30s])) > 0
          and sum without (instance) (increase(nokv_pd_moves_total[1h])) == 0
          and max without (instance) (last_over_time(nokv_pd_scheduling_paused[30s])) == 0
        for: 1h
        labels:
          severity: ticket
        annotations:
          summary: PD has {{ $value | humanize1024 }}B to move, but has moved nothing for an hour
          description: The command `nokv region balance` says what PD waits for.

      - alert: NokvBalancePaused
        expr: max without (instance) (last_over_time(nokv_pd_scheduling_paused[30s])) == 1
        for: 1d
        labels:
          severity: ticket
        annotations:
          summary: Balancing has been paused for a day
          description: New stores get no data, and small regions don't merge. Run `nokv region resume`.

      - alert: NokvKeyTooHot
        expr: increase(nokv_store_errors_total{cause="key_too_hot"}[5m]) > 0
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: The store at {{ $labels.instance }} refuses writes to a hot key
          description: The command `nokv hot` names the key. Spread its writes over several keys, or raise --key-writes-max.

      - alert: NokvPdDown
        expr: >-
          up{job="nokv-pd"} == 0 unless ignoring (instance) up{job="nokv-pd"} == 1
          or max without (instance) (last_over_time(up{job="nokv-pd"}[1d]))
          unless on (cluster, namespace, release) up{job="nokv-pd"}
        for: 10s
        labels:
          severity: page
        annotations:
          summary: The placement driver (PD) {{ with $labels.instance }}at {{ . }} does not answer{{ else }}is gone{{ end }}
          description: >-
            No member of PD answers. Nothing can be written, and other alerts about the cluster don't
            work. Start PD again.

      - alert: NokvPdNotReady
        expr: nokv_ready{job="nokv-pd"} == 0 unless ignoring (instance) nokv_ready{job="nokv-pd"} == 1
        for: 10s
        labels:
          severity: page
        annotations:
          summary: The placement driver (PD) at {{ $labels.instance }} is not ready
          description: Open /readyz at this address to see the reason.

      - alert: NokvPdNoLeader
        expr: max without (instance) (nokv_pd_has_leader) == 0
        for: 10s
        labels:
          severity: page
        annotations:
          summary: The placement driver (PD) has no leader
          description: >-
            Nothing can be written. PD needs a majority of its members: start those that
            `nokv pd-member list` shows as silent.

      # The leader's view counts, because a member that is cut off finds all others silent.
      - alert: NokvPdMemberDown
        expr: max without (instance) (nokv_pd_member_up == 0 and on (job, instance) nokv_pd_is_leader == 1)
        for: 10s
        labels:
          severity: ticket
        annotations:
          summary: Member {{ $labels.member }} of PD is unreachable
          description: Start it again. If its directory is lost, replace it as docs/operate/pd.md describes.

      - alert: NokvPdNoSpareVoter
        expr: >-
          max without (instance)
          (nokv_pd_spare_voters == 0 and nokv_pd_voters > 1 and nokv_pd_is_leader == 1)
        for: 1m
        labels:
          severity: page
        annotations:
          summary: PD stops if one more of its members fails
          description: Start the members that `nokv pd-member list` shows as silent, or add a member.

      - alert: NokvPdClockWrong
        expr: max without (instance) (abs(nokv_pd_member_clock_ahead_seconds)) > 3
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: The clock of member {{ $labels.member }} of PD is wrong by {{ $value | humanizeDuration }}
          description: The cluster follows the clocks of the majority. Check NTP on the member's machine.

      - alert: NokvPdDiskHangs
        expr: max without (instance) (nokv_pd_member_disk_wait_seconds) > 5
        labels:
          severity: ticket
        annotations:
          summary: The disk of member {{ $labels.member }} of PD hangs
          description: A write has been waiting for {{ $value | humanizeDuration }}. Look for disk errors in the system log.

      - alert: NokvPdDiskNearlyFull
        expr: nokv_pd_disk_available_bytes < 512 * 1024 * 1024
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: PD at {{ $labels.instance }} has {{ $value | humanize1024 }}B of disk left
          description: A member of PD stops when its disk is full. Without a majority, nothing can be written.

      - alert: NokvGatewayNotReady
        expr: >-
          nokv_ready{job="nokv-gateway"} == 0 or up{job="nokv-gateway"} == 0
          or max without (instance) (last_over_time(up{job="nokv-gateway"}[1d]))
          unless on (cluster, namespace, release) up{job="nokv-gateway"}
        for: 5s
        labels:
          severity: page
        annotations:
          summary: The {{ with $labels.instance }}gateway at {{ . }} is not ready{{ else }}last gateway is gone{{ end }}
          description: >-
            {{ if $labels.instance }}Open /readyz at this address to see the reason.{{ else }}No Redis
            client is served. Start a gateway; in Kubernetes, look for pending pods.{{ end }}

      - alert: NokvOldVersionsPileUp
        expr: max without (instance) (last_over_time(nokv_pd_gc_stalled[30s])) == 1
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: Old versions of keys are not deleted
          description: The log of PD says what stops garbage collection.

      - alert: NokvBackupOld
        expr: >-
          time() - (max without (instance) (last_over_time(nokv_pd_last_backup_timestamp_seconds[30s])) > 0)
          > 26 * 3600
        labels:
          severity: ticket
        annotations:
          summary: The last backup of the cluster is {{ $value | humanizeDuration }} old
          description: Run `nokv backup create`, and find out why your scheduled backup has failed.

      - alert: NokvBackupLags
        expr: >-
          time() - (max without (instance) (last_over_time(nokv_pd_continuous_backup_timestamp_seconds[30s])) > 0)
          > 300
        labels:
          severity: page
        annotations:
          summary: The continuous backup lags by {{ $value | humanizeDuration }}
          description: Start `nokv backup follow`, or read its log. `nokv status` names each follower that lags.

      # A cache needs no backup, so a label says where one is expected. The Helm chart sets it.
      - alert: NokvBackupMissing
        expr: >-
          max without (instance) (last_over_time(nokv_pd_last_backup_timestamp_seconds{backups="scheduled"}[10m])) == 0
          or last_over_time(nokv_gateway_last_backup_timestamp_seconds{backups="scheduled"}[10m]) == 0
        for: 26h
        labels:
          severity: ticket
        annotations:
          summary: Backups have been scheduled for 26 hours, but none has succeeded
          description: Find out why the job fails. In Kubernetes, `kubectl describe job` says why.

      - alert: NokvClusterClosed
        expr: max without (instance) (last_over_time(nokv_pd_restore_running[30s])) == 1
        for: 1h
        labels:
          severity: ticket
        annotations:
          summary: A restore or an import has kept the cluster in restore mode for an hour
          description: >-
            Clients can't read or write. `nokv status` says what is restored. If that command has
            ended, run it again.

  # Alerts for a single database that nokv-redis serves.
  - name: nokv-database
    rules:
      - alert: NokvDatabaseDiskFull
        expr: nokv_engine_disk_full == 1
        labels:
          severity: page
        annotations:
          summary: The disk of the database at {{ $labels.instance }} is full
          description: Writes fail until there is enough free space. Deletes still work.

      - alert: NokvDatabaseReadOnly
        expr: nokv_engine_read_only == 1
        labels:
          severity: page
        annotations:
          summary: The database at {{ $labels.instance }} refuses writes
          description: A write to its disk has failed. Open /readyz at this address to see the reason.

      - alert: NokvDatabaseBackupOld
        expr: time() - (nokv_gateway_last_backup_timestamp_seconds > 0) > 26 * 3600
        labels:
          severity: ticket
        annotations:
          summary: The last backup of the database at {{ $labels.instance }} is {{ $value | humanizeDuration }} old
          description: Run `nokv backup create`, and find out why your scheduled backup has failed.

  # Alerts for TLS and users, in a cluster or a single database.
  - name: nokv-security
    rules:
      # The process says when the renewal is overdue. Older programs don't, and get 14 days.
      - alert: NokvCertificateExpiring
        expr: >-
          (nokv_tls_certificate_expiry_timestamp_seconds - time() > 0) < 14 * 24 * 3600
          unless nokv_tls_certificate_renewal_timestamp_seconds > time()
        labels:
          severity: ticket
        annotations:
          summary: The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}
          description: Replace the file with a renewed certificate. The process needs no restart.

      # Prometheus can't read the metrics of a process whose certificate has expired, so this rule
      # uses the last value. That of a deleted pod doesn't count.
      - alert: NokvCertificateExpired
        expr: >-
          last_over_time(nokv_tls_certificate_expiry_timestamp_seconds[1d]) <= time()
          unless ignoring (certificate) (last_over_time(up{job=~"nokv.*"}[1d]) unless up)
        labels:
          severity: page
        annotations:
          summary: The {{ $labels.certificate }} certificate of {{ $labels.instance }} has expired
          description: New connections fail. Replace the file with a renewed certificate.

      - alert: NokvTlsReloadFailing
        expr: nokv_tls_reload_failing == 1
        for: 5m  # The files don't fit together while somebody replaces them one by one.
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} can't use its new TLS files"
          description: It works with the previous ones, but would not start again. Its log has the reason.

      - alert: NokvSignInsFailing
        expr: increase(nokv_sign_in_failures_total[10m]) > 100
        labels:
          severity: ticket
        annotations:
          summary: More than 100 authentications have failed at {{ $labels.instance }} within 10 minutes
          description: A client has an old password, or somebody guesses. The log has the users and addresses.
