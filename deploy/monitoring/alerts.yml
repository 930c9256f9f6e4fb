# Alerts on the metrics of `edgelog console`. EdgelogTransactionBlocksReaders reads those of the brokers.
# The totals of losses use delta(), not increase(): a console that restarts counts its topics again, and may find fewer.
groups:
  - name: edgelog
    rules:
      # An alarm keeps firing until its console has read the alarms without it, or has been no target for a day.
      # A console of 0.8 lacks edgelog_alarms_current, and must have read the whole log.
      - alert: EdgelogAlarm
        expr: >-
          edgelog_alarms > 0
          or (max without (alertname, alertstate, severity) (ALERTS{alertname="EdgelogAlarm"})
              and on (job, instance) max_over_time(up{job="edgelog"}[1d])
              unless on (job, instance) (edgelog_alarms_current == 1 or edgelog_unreadable_parts == 0))
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.alarm }} at {{ $labels.site }}"
          cause: "A device or a query has raised an alarm. Prometheus misses one that ends between two scrapes."
          remedy: "`edgelog alert list` names the device. Leave this rule out if `edgelog watch` sends to Alertmanager itself."

      - alert: EdgelogConsoleDown
        expr: up{job="edgelog"} == 0 or time() - edgelog_snapshot_timestamp_seconds > 300
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No current figures from {{ $labels.instance }}"
          cause: "The console is down, refuses the token, or is stuck. No other edgelog alert can be trusted meanwhile."
          remedy: "Read the error on Prometheus' page of targets, and `journalctl -u edgelog-console`."

      - alert: EdgelogLogDown
        expr: edgelog_log_up == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The log does not answer"
          cause: "No broker runs, or the console cannot reach any. Sites keep their events meanwhile."
          remedy: "Start the brokers. `edgelog status` names the error."

      - alert: EdgelogFiguresIncomplete
        expr: edgelog_unreadable_parts > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The console cannot read groups, fleet or losses"
          cause: "A topic is damaged or offline, or the console may not read it. Alerts on losses and lag may not fire."
          remedy: "`edgelog status` names the part and the error."

      - alert: EdgelogBrokerDown
        expr: edgelog_node_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Broker {{ $labels.id }} is offline"
          cause: "Its process or machine is down, or its advertised address is wrong."
          remedy: "Start or replace it before a second one fails."

      - alert: EdgelogPartitionsOffline
        expr: edgelog_offline_partitions > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader"
          cause: "Too many of their replicas are down."
          remedy: "Start the brokers. `edgelog topic list --show attention` names the topics."

      - alert: EdgelogTransactionBlocksReaders
        expr: edgelog_broker_stable_offset_blocked_seconds > 1200
        labels: {severity: warning}
        annotations:
          summary: "An open transaction has blocked read_committed consumers on {{ $labels.instance }} for 20 minutes"
          cause: "Its coordinator cannot reach the partition, or no longer knows the transaction."
          remedy: "The broker's /readyz names it. Abort it as docs/use/kafka-tools.md describes."

      - alert: EdgelogUnderReplicated
        expr: sum by (instance) (kafka_topic_partition_under_replicated_partition) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions are under-replicated"
          cause: "A broker is down, catching up, or has a slow disk or link."
          remedy: "Restart no further broker. `edgelog topic describe` shows which replica is behind."

      - alert: EdgelogBrokerDiskFilling
        expr: edgelog_node_disk_free_bytes < clamp_min(edgelog_node_log_bytes / 10, 2^30)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.id }} has {{ $value | humanize1024 }}B of disk free"
          cause: "The retention keeps more than the disk holds. A full broker refuses writes."
          remedy: "Add space, or shorten the retention of the largest topics with `edgelog topic set`."

      - alert: EdgelogUploadsBehind
        expr: edgelog_broker_tier_pending_seconds > 1260
        labels: {severity: warning}
        annotations:
          summary: "Records on {{ $labels.instance }} have waited {{ $value | humanizeDuration }} for the bucket"
          cause: "The bucket fails or is slow, or a transaction stays open. The disks fill, and a restore would lack them."
          remedy: "`edgelog status` names the cause."

      - alert: EdgelogHistoryDamaged
        expr: edgelog_broker_tier_damaged_objects > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} objects in the bucket are damaged or missing"
          cause: "Something other than the brokers has changed or deleted them, such as a lifecycle rule."
          remedy: "`edgelog status` names the offsets. Put the objects back from a copy of the bucket."

      - alert: EdgelogEventsWaitForLake
        expr: edgelog_alerts{kind="lake_wait"} == 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Expired events wait for a lake or a sink that has not stored them"
          cause: "It is down or paused. They stay for a week at most, while a third of the disk is free."
          remedy: "`edgelog status` names it. Start it, or remove the cause of its pause."

      - alert: EdgelogEventsOverdue
        expr: edgelog_topic_overdue_events > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Topic {{ $labels.topic }} keeps {{ $value }} events past their retention"
          cause: "A long stop, a restore or a jump of the clock did not count towards their age."
          remedy: "Check the brokers' clocks, then run `edgelog topic expire`."

      - alert: EdgelogFleetSilent
        expr: edgelog_fleet_agents{state="silent"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The heartbeats of {{ $value }} sites have stopped"
          cause: "A gateway or its MQTT server is down, or the clocks of gateway and console differ."
          remedy: "Check each gateway's /readyz."

      - alert: EdgelogSiteOffline
        expr: edgelog_fleet_agent_online == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Site {{ $labels.agent }} is offline"
          cause: "Its link or power is down, or its login is refused. An agent that runs keeps its events."
          remedy: "Check the site and `journalctl -u edgelog-agent` there. `edgelog agent forget` removes a closed site."

      - alert: EdgelogSiteLogFull
        expr: edgelog_fleet_agent_problem{problem="log_full"}
        labels: {severity: critical}
        annotations:
          summary: "Site {{ $labels.agent }} rejects new events"
          cause: "A stream has reached its limit, or the disk is full."
          remedy: "Free disk space at the site, or raise the stream's limit."

      - alert: EdgelogSiteBlocked
        expr: edgelog_fleet_agent_problem{problem="blocked"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Site {{ $labels.agent }} cannot deliver a stream"
          cause: "The topic is missing or not in the gateway's `topics`, or the log refuses its batches."
          remedy: "`edgelog agent describe` names the stream, the gateway's log the cause."

      - alert: EdgelogSiteUnwell
        expr: edgelog_fleet_agent_problem{problem="unwell"}
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Site {{ $labels.agent }} is not ready"
          cause: "An input hears no devices, or its disk or certificate is in trouble."
          remedy: "`edgelog agent describe` shows the cause that the site names."

      - alert: EdgelogSiteCloned
        expr: edgelog_fleet_agent_problem{problem="twin"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Two machines use the name {{ $labels.agent }}"
          cause: "An enrolled image was cloned."
          remedy: "Stop the copy, empty its data folder and enrol it under a name of its own."

      - alert: EdgelogAgentMisplaced
        expr: edgelog_fleet_agent_problem{problem="misplaced"}
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Agent {{ $labels.agent }} reports a site that it is not recorded for"
          cause: "It has moved or replaces another, or its setting `site` is wrong. Viewers do not see its events."
          remedy: "`edgelog agent describe` shows the command that confirms the move."

      - alert: EdgelogSiteRegisterLost
        expr: edgelog_site_register_lost == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Viewers see nothing"
          cause: "The topic edgelog.watch has lost the record of which agent serves which site."
          remedy: "Run `edgelog site rebuild --dry-run`."

      - alert: EdgelogSiteSettingsFailed
        expr: edgelog_fleet_agent_problem{problem="order"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Site {{ $labels.agent }} does not run its newest settings"
          cause: "It has refused or reverted its bundle."
          remedy: "Correct the bundle and run `edgelog fleet apply` again."

      - alert: EdgelogSiteUpgradeFailed
        expr: edgelog_fleet_agent_problem{problem="upgrade"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Site {{ $labels.agent }} does not run its newest version"
          cause: "It has refused or reverted an upgrade."
          remedy: "`edgelog agent list` names the cause. Remove it, and run `edgelog fleet upgrade` again, or give the version up with its flag `--withdraw`."

      - alert: EdgelogSiteSilent
        expr: edgelog_site_problem{problem="silent"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No events from the devices of {{ $labels.site }}"
          cause: "The agent is well, but all its devices fell silent together."
          remedy: "Check their hub or their MQTT server."

      - alert: EdgelogTooManyDevices
        expr: edgelog_site_problem{problem="too_many"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Some devices of {{ $labels.site }} are not watched"
          cause: "The site or the fleet has reached the limit of devices."
          remedy: "Correct the mapping's device names, then run `edgelog device forget SITE/`."

      - alert: EdgelogHubOffline
        expr: edgelog_site_problem{problem="hub"}
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "A hub is offline at {{ $labels.site }}"
          cause: "It has stopped or lost its connection, so its detectors are not heard."
          remedy: "Start it. If it is gone for good, run `edgelog device forget SITE/HUB`."

      - alert: EdgelogWatchDown
        expr: edgelog_watch_up == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Alerts or devices are not watched"
          cause: "`edgelog watch` has stopped, is paused after a restore, cannot read the events, or has a destination that fails or asks for a pause."
          remedy: "`edgelog status` names the cause."

      - alert: EdgelogSiteBehind
        expr: edgelog_fleet_agent_backlog_age_seconds > 900 and deriv(edgelog_fleet_agent_backlog_events[10m]) >= 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The backlog of site {{ $labels.agent }} does not drain"
          cause: "Its link carries fewer events than its devices send."
          remedy: "Compare the rates in `edgelog agent describe`. Send less, or get a faster link."

      - alert: EdgelogSiteClockWrong
        expr: edgelog_fleet_agent_problem{problem="clock"}
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The clock of site {{ $labels.agent }} is wrong"
          cause: "It has jumped, or differs from the gateway's by more than 5 minutes."
          remedy: "Set up NTP at the site."

      - alert: EdgelogServerClockWrong
        expr: count by (instance) (edgelog_fleet_agent_problem{problem="server_clock"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of a gateway's server is wrong"
          cause: "It differs from the confirmed time of {{ $value }} sites."
          remedy: "`edgelog status` names the server. Set its clock, and do not expire topics meanwhile."

      - alert: EdgelogEventsLost
        expr: delta(edgelog_fleet_gaps_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "Sites reported lost events in the last hour"
          cause: "Most often an agent's log overflowed during an outage, or a device skipped numbers."
          remedy: "`edgelog losses --show lost` names sites and reasons."

      - alert: EdgelogDeadLetters
        expr: edgelog_alerts{kind="dead_letters"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Messages keep going to a dead-letter topic"
          cause: "A mapping, connector or query cannot read them, or a destination rejects them."
          remedy: "`edgelog losses --show dead_letters` names the reasons."

      - alert: EdgelogConsumerBehind
        expr: edgelog_consumergroup_lag_seconds > 300 and on (instance) edgelog_alerts{kind="group_lag"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind"
          cause: "Its consumers are stopped or too slow."
          remedy: "Start or add consumers. `edgelog group delete` removes an unused group."

      - alert: EdgelogConsumerOvertaken
        expr: edgelog_consumergroup_expired_events > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Retention deleted events that group {{ $labels.consumergroup }} had not read"
          cause: "The group is behind by more than the retention of its topic."
          remedy: "Start its consumers, and raise the retention with `edgelog topic set`."

      - alert: EdgelogBackupFailed
        expr: edgelog_backup_failed == 1
        labels: {severity: warning}
        annotations:
          summary: "The last backup failed"
          cause: "Its disk is full or missing, or a partition was offline."
          remedy: "`edgelog status` names the cause. Remove it, and run the backup again."

      - alert: EdgelogBackupOverdue
        expr: edgelog_backup_overdue == 1
        labels: {severity: warning}
        annotations:
          summary: "A backup is overdue"
          cause: "Its timer does not run, or the command cannot reach the log."
          remedy: "See `journalctl -u edgelog-backup`, or your own job. `edgelog backup --every` sets the period."

      # This covers each kind that has no rule of its own here, also those of later versions.
      - alert: EdgelogNeedsAttention
        expr: >-
          edgelog_alerts{class!="record",
            kind!~"alarm|log_down|unreadable|node_offline|partition_offline|under_replicated|overdue|lake_wait|backup|backup_overdue",
            kind!~"silent|offline|log_full|blocked|unwell|twin|misplaced|register_lost|order|upgrade|catching_up|clock|server_clock",
            kind!~"site_silent|devices|hub|watch|paused|lost_events|dead_letters|group_lag|group_overtaken|connector|query|worker"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The alert {{ $labels.kind }} is active"
          cause: "docs/reference/alert-kinds.md explains each kind."
          remedy: "`edgelog status` names the subject and the remedy."

      - alert: EdgelogJobFailing
        expr: edgelog_job_failing == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.kind }} {{ $labels.name }} is not running"
          cause: "Its database, webhook or topic is unavailable, or its settings are wrong."
          remedy: "The console shows the reason under Connectors or Queries."

      - alert: EdgelogWorkerDown
        expr: edgelog_unreachable_workers > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} workers give no status"
          cause: "An edgelog-connect or edgelog-streams is down."
          remedy: "Start it. If it is removed, run `edgelog worker forget`, or correct the console's `workers`."
