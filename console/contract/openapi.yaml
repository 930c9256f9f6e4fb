# The source of the tables in docs/reference/api.md: after a change, run tools/contract_docs.py.
openapi: 3.1.0
info:
  title: edgelog console
  version: '1'
  description: >-
    Events, devices and alarms of buildings. A viewer's login gets only its own sites. Times are in milliseconds since 1970,
    and null is an unknown figure. Later releases add members, so ignore those that you do not know.
servers: [{url: /}]
security: [{login: []}, {token: []}]

paths:
  /api/v1/topics/{topic}/messages:
    get:
      operationId: getMessages
      summary: 'Search or follow events.'
      parameters:
        - $ref: '#/components/parameters/topic_name'
        - $ref: '#/components/parameters/key_prefix'
        - $ref: '#/components/parameters/whole_key'
        - $ref: '#/components/parameters/with_parts'
        - $ref: '#/components/parameters/one_device'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/from_ms'
        - $ref: '#/components/parameters/to_ms'
        - $ref: '#/components/parameters/by'
        - $ref: '#/components/parameters/partition'
        - $ref: '#/components/parameters/from_offset'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/after'
        - $ref: '#/components/parameters/wait_ms'
        - $ref: '#/components/parameters/order'
        - $ref: '#/components/parameters/limit_events'
        - $ref: '#/components/parameters/names'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Messages'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/topics/{topic}/series:
    get:
      operationId: getChart
      summary: 'A field over time, in at most 500 `points`.'
      parameters:
        - $ref: '#/components/parameters/topic_name'
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/keys'
        - $ref: '#/components/parameters/field'
        - $ref: '#/components/parameters/step_ms'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/from_ms'
        - $ref: '#/components/parameters/to_ms'
        - $ref: '#/components/parameters/by'
        - $ref: '#/components/parameters/partition'
        - $ref: '#/components/parameters/from_offset'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/after'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Chart'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/topics/{topic}/csv:
    get:
      operationId: getEventSheet
      summary: 'Events as CSV, a part at a time.'
      parameters:
        - $ref: '#/components/parameters/topic_name'
        - $ref: '#/components/parameters/key_prefix'
        - $ref: '#/components/parameters/whole_key'
        - $ref: '#/components/parameters/with_parts'
        - $ref: '#/components/parameters/one_device'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/from_ms'
        - $ref: '#/components/parameters/to_ms'
        - $ref: '#/components/parameters/by'
        - $ref: '#/components/parameters/partition'
        - $ref: '#/components/parameters/from_offset'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/after'
        - $ref: '#/components/parameters/until'
        - $ref: '#/components/parameters/zone'
        - $ref: '#/components/parameters/separator'
        - $ref: '#/components/parameters/columns'
        - $ref: '#/components/parameters/other'
        - $ref: '#/components/parameters/device_time'
        - $ref: '#/components/parameters/uncertain'
        - $ref: '#/components/parameters/partial'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/EventSheet'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/devices:
    get:
      operationId: getDevices
      summary: 'Devices, with their detectors and latest values.'
      parameters:
        - $ref: '#/components/parameters/show'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/sort'
        - $ref: '#/components/parameters/site'
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/values'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor_row'
        - $ref: '#/components/parameters/download'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Devices'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/devices/csv:
    get:
      operationId: getDeviceSheet
      summary: 'The same as CSV.'
      parameters:
        - $ref: '#/components/parameters/show'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/sort'
        - $ref: '#/components/parameters/site'
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/zone'
        - $ref: '#/components/parameters/separator'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Sheet'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/alarms:
    get:
      operationId: getAlarms
      summary: 'The open alarms.'
      parameters:
        - $ref: '#/components/parameters/show'
        - $ref: '#/components/parameters/site'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/values'
        - $ref: '#/components/parameters/untaken_dangers'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor_row'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Alarms'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/alerts:
    get:
      operationId: getAlerts
      summary: 'The history of alarms and faults.'
      parameters:
        - $ref: '#/components/parameters/show'
        - $ref: '#/components/parameters/site'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/values'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor_row'
        - $ref: '#/components/parameters/download'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Alerts'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/logbook/{site}:
    get:
      operationId: getLogbook
      summary: 'What happened at a site''s doors.'
      parameters:
        - $ref: '#/components/parameters/site_name'
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/show_logbook'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/from_ms'
        - $ref: '#/components/parameters/to_ms'
        - $ref: '#/components/parameters/open_ms'
        - $ref: '#/components/parameters/night'
        - $ref: '#/components/parameters/zone'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/skip'
        - $ref: '#/components/parameters/limit'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Logbook'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/logbook-csv/{site}:
    get:
      operationId: getLogbookSheet
      summary: 'The same as CSV.'
      parameters:
        - $ref: '#/components/parameters/site_name'
        - $ref: '#/components/parameters/key'
        - $ref: '#/components/parameters/show_logbook'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/from_ms'
        - $ref: '#/components/parameters/to_ms'
        - $ref: '#/components/parameters/open_ms'
        - $ref: '#/components/parameters/night'
        - $ref: '#/components/parameters/zone'
        - $ref: '#/components/parameters/cursor'
        - $ref: '#/components/parameters/separator'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/LogbookSheet'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/commands:
    get:
      operationId: getCommands
      summary: 'A device''s newest 50 commands of eight days.'
      parameters:
        - $ref: '#/components/parameters/key'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Commands'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/overview:
    get:
      operationId: getOverview
      summary: 'Totals, alerts and brokers.'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Overview'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/sites:
    get:
      operationId: getSites
      summary: 'The sites.'
      parameters:
        - $ref: '#/components/parameters/show'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/sort'
        - $ref: '#/components/parameters/by_display_name'
        - $ref: '#/components/parameters/label'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor_row'
        - $ref: '#/components/parameters/download'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Sites'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/sites/{site}:
    get:
      operationId: getSiteDetails
      summary: 'A site, with its agents and mutes.'
      parameters:
        - $ref: '#/components/parameters/site_name'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/SiteDetails'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/agents:
    get:
      operationId: getAgents
      summary: 'The agents.'
      parameters:
        - $ref: '#/components/parameters/show'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/sort'
        - $ref: '#/components/parameters/label'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor_row'
        - $ref: '#/components/parameters/download'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Agents'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/agents/{agent}:
    get:
      operationId: getAgentDetails
      summary: 'An agent, with its streams and losses.'
      parameters:
        - $ref: '#/components/parameters/agent_name'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/AgentDetails'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/losses:
    get:
      operationId: getLosses
      summary: 'Lost events and dead letters.'
      parameters:
        - $ref: '#/components/parameters/show'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/sort'
        - $ref: '#/components/parameters/label'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor_row'
        - $ref: '#/components/parameters/download'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Losses'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/losses/{site}:
    get:
      operationId: getCoverage
      summary: 'The periods in which a site''s events are complete or missing.'
      parameters:
        - $ref: '#/components/parameters/site_name'
        - $ref: '#/components/parameters/from_ms'
        - $ref: '#/components/parameters/to_ms'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Coverage'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/meters/{site}:
    get:
      operationId: getMeters
      summary: 'A site''s imported and marked meters.'
      parameters:
        - $ref: '#/components/parameters/site_name'
        - $ref: '#/components/parameters/archived'
        - $ref: '#/components/parameters/zone'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Meters'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/use:
    get:
      operationId: getUseOfSites
      summary: 'The sites with their totals of last month and this one. `sort` may be `-use`. Ask again while `remaining` is above 0.'
      parameters:
        - $ref: '#/components/parameters/site'
        - $ref: '#/components/parameters/show'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/sort'
        - $ref: '#/components/parameters/label'
        - $ref: '#/components/parameters/by_display_name'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor_row'
        - $ref: '#/components/parameters/zone'
        - $ref: '#/components/parameters/download'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/UseOfSites'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/use-csv:
    get:
      operationId: getUseOfSitesSheet
      summary: 'Last month''s totals of all those sites as CSV. It is empty while `remaining` is above 0.'
      parameters:
        - $ref: '#/components/parameters/show'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/sort'
        - $ref: '#/components/parameters/label'
        - $ref: '#/components/parameters/by_display_name'
        - $ref: '#/components/parameters/separator'
        - $ref: '#/components/parameters/partial'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/UseOfSitesSheet'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/use/{site}:
    get:
      operationId: getUse
      summary: 'The use of a meter or of a site''s total, beside the year before.'
      parameters:
        - $ref: '#/components/parameters/site_name'
        - $ref: '#/components/parameters/meter'
        - $ref: '#/components/parameters/meter_topic'
        - $ref: '#/components/parameters/quantity'
        - $ref: '#/components/parameters/medium'
        - $ref: '#/components/parameters/bars_by'
        - $ref: '#/components/parameters/first_day'
        - $ref: '#/components/parameters/last_day'
        - $ref: '#/components/parameters/zone'
        - $ref: '#/components/parameters/replaced_ms'
        - $ref: '#/components/parameters/old_last'
        - $ref: '#/components/parameters/new_first'
        - $ref: '#/components/parameters/instead_of_ms'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Use'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/use-csv/{site}:
    get:
      operationId: getUseSheet
      summary: 'The same as CSV.'
      parameters:
        - $ref: '#/components/parameters/site_name'
        - $ref: '#/components/parameters/meter'
        - $ref: '#/components/parameters/meter_topic'
        - $ref: '#/components/parameters/quantity'
        - $ref: '#/components/parameters/medium'
        - $ref: '#/components/parameters/bars_by'
        - $ref: '#/components/parameters/first_day'
        - $ref: '#/components/parameters/last_day'
        - $ref: '#/components/parameters/zone'
        - $ref: '#/components/parameters/separator'
        - $ref: '#/components/parameters/partial'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Sheet'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/topics:
    get:
      operationId: getTopics
      summary: 'The topics.'
      parameters:
        - $ref: '#/components/parameters/show'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/sort'
        - $ref: '#/components/parameters/label'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor_row'
        - $ref: '#/components/parameters/download'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Topics'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/topics/{topic}:
    get:
      operationId: getTopicDetails
      summary: 'A topic, with its partitions.'
      parameters:
        - $ref: '#/components/parameters/topic_name'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/TopicDetails'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/topics/{topic}/settings:
    get:
      operationId: getSettings
      summary: 'A topic''s settings. Not for viewers.'
      parameters:
        - $ref: '#/components/parameters/topic_name'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Settings'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/groups:
    get:
      operationId: getGroups
      summary: 'The consumer groups. Not for viewers.'
      parameters:
        - $ref: '#/components/parameters/show'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/sort'
        - $ref: '#/components/parameters/label'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor_row'
        - $ref: '#/components/parameters/download'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Groups'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/groups/{group}:
    get:
      operationId: getGroupDetails
      summary: 'A group, with its members and lag. Not for viewers.'
      parameters:
        - $ref: '#/components/parameters/group_name'
        - $ref: '#/components/parameters/download'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/GroupDetails'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/flow:
    get:
      operationId: getFlow
      summary: 'How sites, topics, queries, services and connectors feed each other, with faults. Not for viewers.'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/FlowGraph'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/connectors:
    get:
      operationId: getConnectors
      summary: 'Sinks, sources and lakes. Not for viewers.'
      parameters:
        - $ref: '#/components/parameters/show'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/sort'
        - $ref: '#/components/parameters/label'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor_row'
        - $ref: '#/components/parameters/download'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Connectors'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/queries:
    get:
      operationId: getQueries
      summary: 'The running queries. Not for viewers.'
      parameters:
        - $ref: '#/components/parameters/show'
        - $ref: '#/components/parameters/text'
        - $ref: '#/components/parameters/sort'
        - $ref: '#/components/parameters/label'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor_row'
        - $ref: '#/components/parameters/download'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Queries'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/queries/{query}:
    get:
      operationId: getQueryDetails
      summary: 'One query. Not for viewers.'
      parameters:
        - $ref: '#/components/parameters/query_name'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/QueryDetails'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/lake:
    get:
      operationId: getLakes
      summary: 'The lakes'' tables. Not for viewers.'
      parameters:
        - $ref: '#/components/parameters/download'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Lakes'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/audit:
    get:
      operationId: getTrail
      summary: 'The audit trail, for auditors and administrators.'
      parameters:
        - $ref: '#/components/parameters/user'
        - $ref: '#/components/parameters/site'
        - $ref: '#/components/parameters/topic'
        - $ref: '#/components/parameters/action'
        - $ref: '#/components/parameters/from_ms'
        - $ref: '#/components/parameters/to_ms'
        - $ref: '#/components/parameters/limit'
        - $ref: '#/components/parameters/cursor_row'
        - $ref: '#/components/parameters/download'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Trail'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/routes:
    get:
      operationId: getRoutes
      summary: 'The paths of this API.'
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Routes'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /metrics:
    get:
      operationId: getMetrics
      summary: 'Metrics for Prometheus.'
      responses:
        '200': {description: OK, content: {text/plain: {schema: {type: string}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/acts/acknowledge:
    post:
      operationId: acknowledge
      summary: 'Acknowledge the alarm `id`. With `take`, say that you are on it, also while it is still on.'
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Acknowledge'}}}}
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Done'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/acts/mute:
    post:
      operationId: mute
      summary: 'Mute one of: a `site`; the alarm `id`; the device `key`, with the title as `alarm`.'
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/MuteForm'}}}}
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Done'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/acts/unmute:
    post:
      operationId: unmute
      summary: 'End a mute. Its `id` is in the site''s `mutes`.'
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Unmute'}}}}
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Done'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/acts/name:
    post:
      operationId: name
      summary: 'Give a device a name and a room.'
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Name'}}}}
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Done'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/acts/meter:
    post:
      operationId: markMeter
      summary: 'Give a meter its place in a total, or with `replaced_ms` record its replacement. `set: false` takes either back.'
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/MeterMark'}}}}
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Done'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/acts/limit:
    post:
      operationId: limit
      summary: 'Raise an alarm if `field` is `above` or `below` a `limit`, a door is `open` for `for_ms`, or at an `entry` during `hours`.'
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/LimitForm'}}}}
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Done'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/acts/unlimit:
    post:
      operationId: unlimit
      summary: 'Remove a limit. Its `id` is in `limits` of `devices?key=KEY`.'
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Unlimit'}}}}
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Done'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/login:
    post:
      operationId: login
      summary: 'Exchange a password for a `token`. It lasts 12 hours or until this console restarts; with `stay`, that of a viewer or caretaker lasts 30 days.'
      security: []
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Login'}}}}
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Token'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/logout:
    post:
      operationId: logout
      summary: 'End the token that the request carries.'
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Empty'}}}}
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Empty'}}}}
        '429': {$ref: '#/components/responses/Busy'}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /api/v1/resume:
    post:
      operationId: resume
      summary: 'For the console''s page: get the `token` of a login with `stay` again, by the cookie that the login has set.'
      security: []
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Empty'}}}}
      responses:
        '200': {description: OK, content: {application/json: {schema: {$ref: '#/components/schemas/Token'}}}}
        4XX: {$ref: '#/components/responses/Refused'}
        '503': {$ref: '#/components/responses/Unavailable'}

webhooks:
  event:
    post:
      operationId: receiveEvent
      summary: 'A sink with a `url` posts each record, in order within a partition, at least once.'
      security: []
      parameters:
        - name: Idempotency-Key
          in: header
          required: true
          description: 'The same when an event is posted again: `TOPIC-PARTITION-OFFSET`, and its timestamp if a restore has reused that offset.'
          schema: {type: string}
        - name: X-Edgelog-Site
          in: header
          description: 'The key before its first slash, percent-encoded. Absent for a key of over 512 bytes.'
          schema: {type: string}
        - name: X-Edgelog-Device
          in: header
          description: 'The rest of the key, likewise.'
          schema: {type: string}
        - name: X-Edgelog-Event-Time
          in: header
          description: 'When it happened, as in `2026-10-25T02:30:00.000Z`.'
          schema: {type: string, format: date-time}
        - name: X-Edgelog-Time-Uncertain
          in: header
          description: '1 if that time is a guess.'
          schema: {type: integer, enum: [1]}
        - name: X-Kafka-Key
          in: header
          description: 'The whole key, percent-encoded.'
          schema: {type: string}
        - name: X-Kafka-Timestamp
          in: header
          required: true
          description: 'The record''s timestamp in milliseconds, which is usually its arrival at the site''s agent.'
          schema: {type: integer, format: int64}
        - name: X-Edgelog-Refill
          in: header
          description: 'Present if its site has sent it again after a restore.'
          schema: {type: string}
        - name: X-Edgelog-Query
          in: header
          description: 'The query whose result it is.'
          schema: {type: string}
        - name: X-Edgelog-Row
          in: header
          description: 'Its number among the results of one key and window. Row 0 replaces all earlier ones.'
          schema: {type: integer, format: int64}
        - name: X-Edgelog-Replaces
          in: header
          description: 'How many rows it replaces.'
          schema: {type: integer, format: int64}
        - name: X-Edgelog-Again
          in: header
          description: '1 if it concerns the past: after a restore, a replay, an import, a start in the past or a replaced meter. It may still be new to you.'
          schema: {type: integer, enum: [1]}
      requestBody:
        description: 'The value of the record, unchanged, or null for a tombstone. Events of the shipped mappings fit event.schema.json.'
        required: true
        content: {application/json: {schema: {}}}
      responses:
        2XX: {description: 'The record is delivered.'}
        default: {description: '400, 409, 413, 422 and 431 make it a dead letter. After any other answer, it is posted again.'}
  alert:
    post:
      operationId: receiveAlert
      summary: '`edgelog watch` posts alarms and faults when they begin and end.'
      security: []
      requestBody: {required: true, content: {application/json: {schema: {$ref: '#/components/schemas/Notification'}}}}
      responses:
        2XX: {description: 'The message is delivered.'}

components:
  securitySchemes:
    login: {type: http, scheme: basic}
    token: {type: http, scheme: bearer}

  responses:
    Busy:
      description: 'The console is busy, or this login has asked too much. Send the same request again.'
      headers:
        Retry-After: {required: true, description: 'Seconds to wait.', schema: {type: integer}}
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    Refused:
      description: '400: a wrong parameter. 401: a wrong login. 403: no right. 404: no such name, or one that is hidden.'
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    Unavailable:
      description: 'The log does not answer, or cannot deliver this yet. Ask again.'
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}

  parameters:
    topic_name: {name: topic, in: path, required: true, example: climate, schema: {type: string, minLength: 1}}
    site_name: {name: site, in: path, required: true, example: ams, schema: {type: string, minLength: 1}}
    agent_name: {name: agent, in: path, required: true, example: ams, schema: {type: string, minLength: 1}}
    group_name: {name: group, in: path, required: true, example: billing, schema: {type: string, minLength: 1}}
    query_name: {name: query, in: path, required: true, example: overheating, schema: {type: string, minLength: 1}}
    meter:
      name: meter
      in: query
      description: 'The key of one meter, with `topic`. By default, the site''s total.'
      schema: {type: string}
    replaced_ms:
      name: replaced_ms
      in: query
      description: 'With `meter`, try a replacement without saving it. `trial` has the months that it would change.'
      schema: {type: integer, format: int64, minimum: 0}
    old_last:
      name: old_last
      in: query
      description: 'The old meter''s last reading in that trial.'
      schema: {type: number, minimum: 0}
    new_first:
      name: new_first
      in: query
      description: 'The new meter''s first reading in that trial.'
      schema: {type: number, minimum: 0}
    instead_of_ms:
      name: instead_of_ms
      in: query
      description: 'The time of the stored replacement that the trial corrects.'
      schema: {type: integer, format: int64, minimum: 0}
    meter_topic:
      name: topic
      in: query
      description: 'The topic of `meter`.'
      schema: {type: string}
    quantity:
      name: quantity
      in: query
      description: 'The counter''s field; by default `energy_wh`.'
      schema: {type: string, enum: [energy_wh, energy_returned_wh, volume_m3]}
    medium:
      name: medium
      in: query
      description: 'Which total of `volume_m3`, such as `water`; by default the first.'
      schema: {type: string}
    archived:
      name: archived
      in: query
      description: 'With `1`, also each meter of which a lake has readings.'
      schema: {type: string}
    bars_by:
      name: by
      in: query
      description: 'The length of a bar; by default `month`.'
      schema: {type: string, enum: [hour, day, month]}
    first_day:
      name: since
      in: query
      description: 'The first day, in the site''s zone. By default there are 24 hours, 30 days or 12 months.'
      schema: {type: string, format: date}
    last_day:
      name: until
      in: query
      description: 'The last day; by default today.'
      schema: {type: string, format: date}
    show:
      name: show
      in: query
      description: 'A filter: one of the names in `counts`, such as `all`.'
      schema: {type: string}
    text:
      name: text
      in: query
      description: 'Only what contains this text.'
      schema: {type: string}
    sort:
      name: sort
      in: query
      description: 'The order, as in the commands.'
      schema: {type: string}
    by_display_name:
      name: by_display_name
      in: query
      description: 'With `1`, sites are ordered by their label `name` or `address` where they would be by their own name.'
      schema: {type: string}
    untaken_dangers:
      name: untaken_dangers
      in: query
      description: 'With `1`, only the dangers that nobody has taken or muted.'
      schema: {type: string}
    label:
      name: label
      in: query
      description: '`NAME=VALUE`; several with commas.'
      schema: {type: string}
    site:
      name: site
      in: query
      description: 'Only this site.'
      schema: {type: string}
    key:
      name: key
      in: query
      description: 'One device or door, as `SITE/DEVICE`.'
      schema: {type: string}
    key_prefix:
      name: key
      in: query
      description: 'In `messages` and `csv`, that key and the keys below it: `ams/flat-2` has `ams/flat-2/door`, but not `ams/flat-20`. A final `*` asks for a prefix.'
      schema: {type: string}
    whole_key:
      name: whole_key
      in: query
      description: 'With 1, only exactly that key.'
      schema: {type: integer, enum: [1]}
    one_device:
      name: one_device
      in: query
      description: 'With 1, it leaves out the other devices whose keys lie below `key`.'
      schema: {type: integer, enum: [1]}
    download:
      name: download
      in: query
      description: 'With 1, the audit trail records the request as a download. The page sends it for each file that it saves.'
      schema: {type: integer, enum: [1]}
    with_parts:
      name: with_parts
      in: query
      description: 'With 1, `by` is `event_time` unless it is given.'
      schema: {type: integer, enum: [1]}
    keys:
      name: keys
      in: query
      description: 'Up to 48 devices, one on each line, in place of `key`.'
      schema: {type: string}
    names:
      name: names
      in: query
      description: 'With 1, the `device_names` that people have given.'
      schema: {type: integer, enum: [1]}
    values:
      name: values
      in: query
      description: 'With 1, each device''s latest `values`, or each alarm''s `event`.'
      schema: {type: integer, enum: [1]}
    limit:
      name: limit
      in: query
      description: 'Rows in one answer, at most 500.'
      schema: {type: integer, format: int64, minimum: 0, maximum: 500}
    limit_events:
      name: limit
      in: query
      description: 'In `messages`, at most 200.'
      schema: {type: integer, format: int64, minimum: 0, maximum: 200}
    cursor_row:
      name: cursor
      in: query
      description: 'The `next` of the previous answer.'
      schema: {type: integer, format: int64, minimum: 0}
    cursor:
      name: cursor
      in: query
      description: 'The `next` of the previous answer.'
      schema: {type: string}
    after:
      name: after
      in: query
      description: 'Only events behind this cursor.'
      schema: {type: string}
    wait_ms:
      name: wait_ms
      in: query
      description: 'If there is no event yet, wait this long for one, at most 30,000. Events then come oldest first.'
      schema: {type: integer, format: int64, minimum: 0, maximum: 30000}
    order:
      name: order
      in: query
      description: '`newest` puts the newest first. That is the default without `from_ms`, `from_offset` and `wait_ms`.'
      schema: {type: string, enum: [newest]}
    from_ms:
      name: from_ms
      in: query
      description: 'The start of the period, in milliseconds since 1970.'
      schema: {type: integer, format: int64, minimum: 0}
    to_ms:
      name: to_ms
      in: query
      description: 'Its end, which is not included.'
      schema: {type: integer, format: int64, minimum: 0}
    by:
      name: by
      in: query
      description: 'Whether the period is one of `timestamp` or of `event_time`.'
      schema: {type: string, enum: [timestamp, event_time]}
    partition:
      name: partition
      in: query
      description: 'Only this partition. Not for viewers.'
      schema: {type: integer, format: int64, minimum: 0}
    from_offset:
      name: from_offset
      in: query
      description: 'The first offset. Not for viewers.'
      schema: {type: integer, format: int64, minimum: 0}
    field:
      name: field
      in: query
      description: 'The field to chart; `a.b` if nested.'
      schema: {type: string}
    step_ms:
      name: step_ms
      in: query
      description: 'The least time between two points.'
      schema: {type: integer, format: int64, minimum: 0}
    show_logbook:
      name: show
      in: query
      description: 'In a logbook: `all`, `entries`, `refused`, `open`, `forced` or `night`.'
      schema: {type: string, enum: [all, entries, refused, open, forced, night]}
    open_ms:
      name: open_ms
      in: query
      description: 'After this time, a door counts as left open.'
      schema: {type: integer, format: int64, minimum: 0}
    night:
      name: night
      in: query
      description: 'The hours of the night, such as `22:00-06:00`.'
      schema: {type: string}
    skip:
      name: skip
      in: query
      description: 'Rows to leave out at the start.'
      schema: {type: integer, format: int64, minimum: 0}
    zone:
      name: zone
      in: query
      description: 'A time zone, such as `Europe/Amsterdam`.'
      schema: {type: string}
    separator:
      name: separator
      in: query
      description: 'Between the cells of CSV: `,` or `;`.'
      schema: {type: string, enum: [',', ';']}
    until:
      name: until
      in: query
      description: 'The `end` of a download''s first answer.'
      schema: {type: string}
    columns:
      name: columns
      in: query
      description: 'As in a download''s previous answer. If one changes, start again, since the header has grown.'
      schema: {type: string}
    other:
      name: other
      in: query
      description: 'As in a download''s previous answer. If one changes, start again, since the header has grown.'
      schema: {type: boolean}
    device_time:
      name: device_time
      in: query
      description: 'As in a download''s previous answer. If one changes, start again, since the header has grown.'
      schema: {type: boolean}
    partial:
      name: partial
      in: query
      description: 'If a period is missing, answer with the rest and with `missing`, instead of 503.'
      schema: {type: boolean}
    uncertain:
      name: uncertain
      in: query
      description: 'As in a download''s previous answer. If one changes, start again, since the header has grown.'
      schema: {type: boolean}
    user:
      name: user
      in: query
      description: 'Only such entries of the audit trail.'
      schema: {type: string}
    topic:
      name: topic
      in: query
      description: 'Only such entries of the audit trail.'
      schema: {type: string}
    action:
      name: action
      in: query
      description: 'Only such entries of the audit trail.'
      schema: {type: string}

  schemas:
    Error:
      type: object
      required: [error]
      properties:
        error: {type: string}
        waiting: {type: boolean, description: 'The log cannot deliver this yet, so ask again.'}
        only_audits: {type: boolean}
        takes_logins: {type: boolean}
        takes_tokens: {type: boolean}
        saves_sessions: {type: boolean}
    Answer:
      type: object
      required: [console, now_ms, updated_ms, log_error, unreadable]
      properties:
        console: {type: string}
        now_ms: {type: integer, format: int64}
        updated_ms: {type: integer, format: int64, description: 'When the console last read the state of the log.'}
        log_error: {type: string, description: 'Empty while the log answers.'}
        unreadable: {type: array, items: {type: string}, description: 'What this answer may lack, in sentences.'}
        user: {type: string}
        acts: {type: boolean}
        role: {type: string, enum: [viewer, caretaker, admin, auditor]}
        zone: {type: string, description: 'The time zone of the one site that the answer is about.'}
        site_unknown: {type: boolean}
        site_names: {type: object, additionalProperties: {type: string}, description: 'The display names of sites in this answer.'}
        site_zones: {type: object, additionalProperties: {type: string}, description: 'Their time zones, or nothing.'}
        watched_ms: {type: [integer, 'null'], format: int64, description: 'When the watcher last wrote its state.'}
        down: {type: object, additionalProperties: {type: string}, description: 'A sentence for each of `log`, `watcher` and `workers` that does not work.'}
    Page:
      allOf:
        - $ref: '#/components/schemas/Answer'
        - type: object
          required: [counts, matching, next]
          properties:
            counts: {type: object, additionalProperties: {type: integer}, description: 'The rows for each value that `show` takes.'}
            matching: {type: integer, format: int64}
            next: {type: [integer, 'null'], format: int64, description: 'The next `cursor`, or null on the last page.'}
    Step:
      allOf:
        - $ref: '#/components/schemas/Answer'
        - type: object
          required: [end, next, scanned, remaining]
          properties:
            end: {type: string, description: 'The cursor behind the newest event.'}
            next: {type: string, description: 'The cursor that continues this search. Empty at its end.'}
            scanned: {type: integer, format: int64, description: '0 for a viewer.'}
            remaining: {type: integer, format: int64, description: '1 or 0 for a viewer.'}
            overtaken: {type: string, enum: [retention, restore], description: 'Events behind the cursor were deleted unread, or the log went back.'}
            scope_changed: {type: boolean, description: 'The viewer sees other sites or agents than when it got the cursor, which has passed the earlier events of new ones.'}
            missing: {$ref: '#/components/schemas/MissingPeriod'}
            missing_periods: {type: array, items: {$ref: '#/components/schemas/MissingPeriod'}}
    MissingPeriod:
      type: object
      description: 'Events that the log no longer has, and that no lake can give now. `missing` spans all of `missing_periods`, which are in the order of time and may overlap.'
      required: [from_ms, to_ms, kind, text]
      properties:
        from_ms: {type: [integer, 'null'], format: int64}
        to_ms: {type: integer, format: int64}
        kind: {type: string, enum: [expired, lost, unavailable, possible], description: 'Only a request that names an expired time gets `expired`. Events that are `unavailable` may come back.'}
        text: {type: string}
    Record:
      type: object
      required: [partition, offset, time_ms, bytes, headers]
      properties:
        partition: {type: integer, format: int64}
        offset: {type: integer, format: int64, description: 'For a viewer, a hash that counts nothing.'}
        time_ms: {type: [integer, 'null'], format: int64, description: 'The record''s timestamp.'}
        key: {type: [string, 'null']}
        value: {type: [string, 'null'], description: 'JSON as text; see event.schema.json. Null is a tombstone.'}
        key_base64: {type: string}
        value_base64: {type: string, description: 'In place of a value that is not UTF-8.'}
        bytes: {type: integer, format: int64}
        truncated: {type: boolean, description: 'Only the first 16 KiB are here. With `wait_ms`, events are whole.'}
        headers: {type: object, additionalProperties: {type: [string, 'null']}}
    Message:
      allOf:
        - $ref: '#/components/schemas/Record'
        - type: object
          required: [id, event_ms]
          properties:
            id: {type: string, description: 'The same on every console, and never that of another event.'}
            site: {type: string}
            device: {type: string}
            event_ms: {type: [integer, 'null'], format: int64, description: 'When it happened.'}
            time_uncertain: {type: boolean, description: '`event_ms` is a guess.'}
    Messages:
      allOf:
        - $ref: '#/components/schemas/Step'
        - type: object
          required: [messages]
          properties:
            messages: {type: array, items: {$ref: '#/components/schemas/Message'}}
            device_names: {type: object, additionalProperties: {type: string}, description: 'By key, with `names=1`.'}
    EventSheet:
      allOf:
        - $ref: '#/components/schemas/Step'
        - type: object
          required: [header, csv, columns, events, other, device_time, uncertain]
          properties:
            header: {type: string}
            csv: {type: string}
            columns: {type: string}
            events: {type: integer, format: int64}
            other: {type: boolean}
            device_time: {type: boolean}
            uncertain: {type: boolean}
    Point:
      type: object
      required: [at_ms, count, mean, min, max]
      properties:
        at_ms: {type: [integer, 'null'], format: int64}
        count: {type: integer, format: int64}
        mean: {type: number}
        min: {type: number}
        max: {type: number}
        last: {type: number}
        last_ms: {type: [integer, 'null'], format: int64}
    Series:
      type: object
      properties:
        key: {type: string}
        field: {type: string}
        fields: {type: array, items: {type: string}}
        is_state: {type: boolean}
        step_ms: {type: integer, format: int64}
        points: {type: array, items: {$ref: '#/components/schemas/Point'}}
        heard:
          description: 'For each point, a bit for each 32nd of its step that has a value. The lowest bit is the earliest.'
          type: array
          items: {type: integer, format: int64}
    Chart:
      description: 'It is one series, or with `keys` has a list of them.'
      allOf:
        - $ref: '#/components/schemas/Step'
        - $ref: '#/components/schemas/Series'
        - type: object
          properties:
            series: {type: array, items: {$ref: '#/components/schemas/Series'}}
            corrects: {type: boolean, description: 'A query has replaced results. If earlier steps gave points, start again.'}
    Reading:
      type: object
      required: [name, value, key, field, topic, time_ms, event_ms]
      properties:
        name: {type: string}
        value: {description: 'Any JSON value.'}
        text: {type: string}
        key: {type: string}
        field: {type: string}
        topic: {type: string}
        time_ms: {type: [integer, 'null'], format: int64}
        event_ms: {type: [integer, 'null'], format: int64}
        time_uncertain: {type: boolean}
        missing: {type: boolean, description: 'A rule watches it, and the device goes on sending without it.'}
        beyond: {type: string, description: 'A limit that it is beyond, whether or not that has raised its alarm yet.'}
    Thermometer:
      type: object
      required: [device, name]
      properties:
        device: {type: string, description: 'The key of a device in the same answer.'}
        name: {type: string, description: 'One of its values.'}
    Temperature:
      type: object
      required: [room, is_room, temperature_c, event_ms, cold, sensors]
      properties:
        room: {type: string}
        is_room: {type: boolean, description: 'Otherwise it is one thermometer, such as a fridge''s, or one without a room.'}
        temperature_c: {type: [number, 'null']}
        event_ms: {type: [integer, 'null'], format: int64}
        setpoint_c: {type: number}
        cold: {type: boolean}
        sensors: {type: array, items: {$ref: '#/components/schemas/Thermometer'}}
    Detector:
      type: object
      required: [key, kind, field, state, rule, set_by, went_off_ms]
      properties:
        key: {type: string}
        kind: {type: string}
        field: {type: string}
        state: {type: string}
        rule: {type: string}
        set_by: {type: string}
        went_off_ms: {type: [integer, 'null'], format: int64}
    DeviceAlarm:
      type: object
      required: [id, title]
      properties:
        id: {type: string}
        title: {type: string}
    Device:
      type: object
      required: [key, site, name, given_name, room, agent, state, topic, last_key, last_ms, silent_after_ms, interval_ms,
        battery_percent, row_ms, exempt, battery_low, silent_keys, alarms, detectors, values]
      properties:
        key: {type: string}
        site: {type: string}
        name: {type: string}
        given_name: {type: string}
        room: {type: string}
        agent: {type: string}
        state: {type: string}
        topic: {type: string}
        keys: {type: array, items: {type: string}, description: 'Its own key and those of its channels, as far as they have events.'}
        last_key: {type: string}
        last_ms: {type: [integer, 'null'], format: int64}
        silent_after_ms: {type: [integer, 'null'], format: int64}
        interval_ms: {type: [integer, 'null'], format: int64}
        battery_percent: {type: [integer, 'null'], format: int64}
        row_ms: {type: [integer, 'null'], format: int64}
        exempt: {type: boolean}
        battery_low: {type: boolean}
        values_unreadable: {type: boolean, description: 'The log has not delivered some of its values.'}
        silent_keys: {type: array, items: {type: string}}
        mutes: {type: array, items: {$ref: '#/components/schemas/Mute'}}
        alarms: {type: array, items: {$ref: '#/components/schemas/DeviceAlarm'}}
        detectors: {type: array, items: {$ref: '#/components/schemas/Detector'}}
        values: {type: array, items: {$ref: '#/components/schemas/Reading'}}
    Limit:
      type: object
      required: [condition, by, field, test, limit, zone]
      properties:
        id: {type: string}
        condition: {type: string}
        by: {type: string}
        field: {type: string}
        test: {type: string}
        limit: {type: string}
        for_ms: {type: integer, format: int64}
        zone: {type: string}
    IdleRule:
      type: object
      required: [devices, condition]
      properties:
        devices: {type: string}
        condition: {type: string}
    Devices:
      allOf:
        - $ref: '#/components/schemas/Page'
        - type: object
          required: [devices, watched, trouble, values_error, idle_rules]
          properties:
            devices: {type: array, items: {$ref: '#/components/schemas/Device'}}
            watched: {type: boolean}
            trouble: {type: string, description: 'Why the list is incomplete or old.'}
            values_error: {type: string, description: 'Why some values are unreadable.'}
            idle_rules: {type: array, items: {$ref: '#/components/schemas/IdleRule'}}
            limits: {type: array, items: {$ref: '#/components/schemas/Limit'}}
            operator_limits: {type: array, items: {$ref: '#/components/schemas/Limit'}}
            rooms: {type: array, items: {type: string}}
            has_commands: {type: boolean}
            temperatures:
              description: 'With `site` and `values`, those of the devices on this page.'
              type: array
              items: {$ref: '#/components/schemas/Temperature'}
    Sheet:
      allOf:
        - $ref: '#/components/schemas/Answer'
        - type: object
          required: [csv]
          properties:
            csv: {type: string}
            missing: {type: string, description: 'Only with `partial`: names the period that the file lacks.'}
    Notice:
      description: 'An alarm or a fault. Most optional members belong to alarms.'
      type: object
      required: [open, kind, level, title, subject, note, site, topic, ended_by, acknowledged_by,
        since_ms, ended_ms, labels]
      properties:
        open: {type: boolean}
        kind: {type: string}
        level: {type: string}
        title: {type: string}
        subject: {type: string}
        note: {type: string}
        site: {type: string}
        topic: {type: string}
        ended_by: {type: string}
        acknowledged_by: {type: string}
        taken_by: {type: string}
        taken_note: {type: string}
        class: {type: string, enum: [danger, today, later, record]}
        since_ms: {type: [integer, 'null'], format: int64}
        ended_ms: {type: [integer, 'null'], format: int64, description: 'An open fault has it while it is gone for now.'}
        labels: {type: object, additionalProperties: {type: string}}
        id: {type: string}
        key: {type: string}
        device: {type: string}
        device_key: {type: string}
        action: {type: string}
        count: {type: [integer, 'null'], format: int64}
        ends_itself: {type: boolean}
        still_on: {type: boolean}
        from_query: {type: boolean}
        urgent: {type: boolean}
        event_unreadable: {type: boolean}
        doubts: {type: array, items: {type: string}}
        mutes: {type: array, items: {$ref: '#/components/schemas/Mute'}}
        event: {$ref: '#/components/schemas/Record'}
        values: {type: object}
    Alarms:
      allOf:
        - $ref: '#/components/schemas/Page'
        - type: object
          required: [alarms, values_error]
          properties:
            alarms: {type: array, items: {$ref: '#/components/schemas/Notice'}}
            values_error: {type: string}
            muted_devices: {type: object, additionalProperties: {type: string}}
    Alerts:
      allOf:
        - $ref: '#/components/schemas/Page'
        - type: object
          required: [alerts, values_error]
          properties:
            alerts: {type: array, items: {$ref: '#/components/schemas/Notice'}}
            values_error: {type: string}
            muted_devices: {type: object, additionalProperties: {type: string}}
    Mute:
      type: object
      required: [site, why, by, alarm, until_ms, alarms, caretaker]
      properties:
        id: {type: string}
        site: {type: string}
        why: {type: string}
        by: {type: string}
        alarm: {type: string}
        until_ms: {type: [integer, 'null'], format: int64}
        alarms: {type: boolean}
        caretaker: {type: boolean}
    Site:
      type: object
      required: [name, state, agents, former_agents, claimed_by, alarms, devices, silent_devices, low_batteries, labels]
      properties:
        name: {type: string}
        state: {type: string}
        agents: {type: array, items: {type: string}}
        former_agents: {type: array, items: {type: string}}
        claimed_by: {type: array, items: {type: string}}
        lost: {type: integer, format: int64}
        gaps: {type: integer, format: int64}
        troubled: {type: boolean, description: 'An agent has a fault that `state` does not tell.'}
        away_since_ms: {type: [integer, 'null'], format: int64}
        muted_until_ms: {type: [integer, 'null'], format: int64}
        dangers: {type: array, items: {type: string}}
        alarms: {type: [integer, 'null'], format: int64}
        devices: {type: [integer, 'null'], format: int64}
        silent_devices: {type: [integer, 'null'], format: int64}
        low_batteries: {type: [integer, 'null'], format: int64}
        labels: {type: object, additionalProperties: {type: string}}
    Sites:
      allOf:
        - $ref: '#/components/schemas/Page'
        - type: object
          required: [sites]
          properties:
            sites: {type: array, items: {$ref: '#/components/schemas/Site'}}
    Meter:
      type: object
      required: [key, topic, field, makes_total, imported_until]
      properties:
        key: {type: string}
        topic: {type: string}
        field: {type: string}
        makes_total: {type: boolean}
        imported_until: {type: string, description: 'The day of its last imported reading, or empty.'}
        archived_until: {type: string, description: 'With `archived`, the day of its last reading in a lake, or empty.'}
        medium: {type: string, description: 'For a volume, the total that it belongs to or would join.'}
        first_day: {type: string, description: 'As in its mark, or empty.'}
        last_day: {type: string}
        decided: {type: boolean}
        replaces: {type: array, items: {$ref: '#/components/schemas/MeterId'}}
    MeterId:
      type: object
      required: [key, topic, field]
      properties:
        key: {type: string}
        topic: {type: string}
        field: {type: string}
    ChartedMeter:
      allOf:
        - $ref: '#/components/schemas/MeterId'
        - type: object
          required: [first_day, last_day, replacements]
          properties:
            first_day: {type: string, description: 'From when it counts, or empty.'}
            last_day: {type: string}
            replacements: {type: array, items: {$ref: '#/components/schemas/MeterReplacement'}}
    MeterReplacement:
      type: object
      required: [replaced_ms]
      properties:
        replaced_ms: {type: integer, format: int64}
        old_last: {type: number}
        new_first: {type: number}
    Meters:
      allOf:
        - $ref: '#/components/schemas/Answer'
        - type: object
          required: [meters]
          properties:
            meters: {type: array, items: {$ref: '#/components/schemas/Meter'}}
            thermometers: {type: array, items: {$ref: '#/components/schemas/ImportedThermometer'}}
    ImportedThermometer:
      type: object
      required: [key, topic, imported_until]
      properties:
        key: {type: string}
        topic: {type: string}
        imported_until: {type: string, description: 'The day on which its imports end.'}
    MeterMark:
      type: object
      required: [site, key, topic, field, set]
      properties:
        site: {type: string}
        key: {type: string}
        topic: {type: string}
        field: {type: string, enum: [energy_wh, energy_returned_wh, volume_m3]}
        set: {type: boolean}
        first_day: {type: string, description: 'Such as 2026-01-31. Without it, the meter counts from its first reading.'}
        last_day: {type: string}
        medium: {type: string, description: 'The total of a volume; by default the name of its topic.'}
        decided: {type: boolean, description: 'It counts beside the other meters, except those in `replaces`.'}
        replaces:
          description: 'Meters that measure the same. Of each pair, the newer takes over.'
          type: array
          items: {$ref: '#/components/schemas/MeterId'}
        replaced_ms: {type: integer, format: int64, description: 'About when the meter was replaced. It is stored at the jump of the readings, or refused.'}
        instead_of_ms: {type: integer, format: int64, description: 'The time of a stored replacement that this one corrects.'}
        old_last: {type: number, description: 'The old meter''s last reading, in the unit of `field`.'}
        new_first: {type: number, description: 'The new meter''s first reading.'}
    Amount:
      type: object
      required: [used, in_doubt, lacks_meter, skips_replaced]
      properties:
        used: {type: [number, 'null']}
        in_doubt: {type: boolean}
        lacks_meter: {type: boolean}
        skips_replaced: {type: boolean}
        undecided: {type: boolean, description: 'Two meters count that may measure the same.'}
    UseBar:
      type: object
      required: [label, from_ms, to_ms, use, year_before]
      properties:
        label: {type: string}
        from_ms: {type: integer, format: int64}
        to_ms: {type: integer, format: int64}
        use: {$ref: '#/components/schemas/Amount'}
        year_before: {$ref: '#/components/schemas/Amount'}
        comparable: {type: boolean, description: 'The bar of the year before lasted about as long.'}
    ChangedMonth:
      type: object
      required: [label, before, after]
      properties:
        label: {type: string}
        before: {$ref: '#/components/schemas/Amount'}
        after: {$ref: '#/components/schemas/Amount'}
    ReplacementTrial:
      type: object
      required: [replaced_ms, months]
      properties:
        replaced_ms: {type: integer, format: int64, description: 'The time at which it would be stored.'}
        months: {type: array, items: {$ref: '#/components/schemas/ChangedMonth'}}
    UseStep:
      type: object
      required: [key, topic, kind, at_ms, size]
      properties:
        key: {type: string}
        topic: {type: string}
        kind: {type: string}
        at_ms: {type: integer, format: int64}
        size: {type: [number, 'null']}
    Use:
      allOf:
        - $ref: '#/components/schemas/Answer'
        - type: object
          required: [bars_zone, field, unit, missing, keys, bars, steps]
          properties:
            bars_zone: {type: string}
            field: {type: string}
            unit: {type: string}
            missing: {type: string}
            keys: {type: array, items: {type: string}}
            medium: {type: string}
            meters: {type: array, items: {$ref: '#/components/schemas/ChartedMeter'}}
            bars: {type: array, items: {$ref: '#/components/schemas/UseBar'}}
            steps: {type: array, items: {$ref: '#/components/schemas/UseStep'}}
            trial: {$ref: '#/components/schemas/ReplacementTrial'}
    MonthlyTotal:
      type: object
      required: [field, unit, last_month, this_month]
      properties:
        field: {type: string}
        unit: {type: string}
        medium: {type: string}
        last_month: {$ref: '#/components/schemas/Amount'}
        this_month: {$ref: '#/components/schemas/Amount'}
    SiteUse:
      allOf:
        - $ref: '#/components/schemas/Site'
        - type: object
          required: [has_total, read_ms, missing, totals]
          properties:
            has_total: {type: boolean}
            month: {type: string, description: 'Its last month, such as 2026-01; empty without a total.'}
            read_ms: {type: [integer, 'null'], format: int64}
            missing: {type: string}
            totals: {type: array, items: {$ref: '#/components/schemas/MonthlyTotal'}}
    UseOfSites:
      allOf:
        - $ref: '#/components/schemas/Page'
        - type: object
          required: [remaining, sites]
          properties:
            remaining: {type: integer, format: int64}
            most: {type: number, description: 'When sorted by use, the most kWh of last month on any page.'}
            sites: {type: array, items: {$ref: '#/components/schemas/SiteUse'}}
    UseOfSitesSheet:
      allOf:
        - $ref: '#/components/schemas/Sheet'
        - type: object
          required: [remaining]
          properties:
            remaining: {type: integer, format: int64}
    SiteDetails:
      allOf:
        - $ref: '#/components/schemas/Answer'
        - $ref: '#/components/schemas/Site'
        - type: object
          required: [watched, serving, mutes]
          properties:
            watched: {type: boolean}
            serving: {type: array, items: {$ref: '#/components/schemas/Agent'}}
            faults: {type: array, items: {$ref: '#/components/schemas/Alert'}}
            mutes: {type: array, items: {$ref: '#/components/schemas/Mute'}}
    Flow:
      type: object
      required: [backlog, bytes, oldest_ms, received_per_s, sent_per_s]
      properties:
        backlog: {type: [integer, 'null'], format: int64}
        bytes: {type: [integer, 'null'], format: int64}
        oldest_ms: {type: [integer, 'null'], format: int64}
        received_per_s: {type: [number, 'null']}
        sent_per_s: {type: [number, 'null']}
    Agent:
      allOf:
        - $ref: '#/components/schemas/Flow'
        - type: object
          required: [name, site, state, reason, clock, software, gateway, claim, health, failed_order, upgrade, failed_upgrade,
            bundle, bundle_version, since_ms, seen_ms, eta_ms, lost, gaps, dead_letters, disk_free_bytes, alarms, devices,
            silent_devices, low_batteries, muted_until_ms, stalled, devices_silent, problems, labels]
          properties:
            name: {type: string}
            site: {type: string}
            state: {type: string}
            reason: {type: string}
            clock: {type: string}
            software: {type: string}
            gateway: {type: string}
            claim: {type: string}
            health: {type: string}
            failed_order: {type: string}
            upgrade: {type: string}
            failed_upgrade: {type: string}
            bundle: {type: string}
            bundle_version: {type: string}
            since_ms: {type: [integer, 'null'], format: int64}
            seen_ms: {type: [integer, 'null'], format: int64}
            last_seen_ms: {type: [integer, 'null'], format: int64, description: 'Its last heartbeat, or when it went offline.'}
            eta_ms: {type: [integer, 'null'], format: int64}
            lost: {type: [integer, 'null'], format: int64}
            gaps: {type: [integer, 'null'], format: int64}
            dead_letters: {type: [integer, 'null'], format: int64}
            disk_free_bytes: {type: [integer, 'null'], format: int64}
            alarms: {type: [integer, 'null'], format: int64}
            devices: {type: [integer, 'null'], format: int64}
            silent_devices: {type: [integer, 'null'], format: int64}
            low_batteries: {type: [integer, 'null'], format: int64}
            muted_until_ms: {type: [integer, 'null'], format: int64}
            stalled: {type: boolean}
            devices_silent: {type: boolean}
            problems: {type: array, items: {type: string}}
            dangers: {type: array, items: {type: string}}
            labels: {type: object, additionalProperties: {type: string}}
    Agents:
      allOf:
        - $ref: '#/components/schemas/Page'
        - type: object
          required: [agents]
          properties:
            agents: {type: array, items: {$ref: '#/components/schemas/Agent'}}
    Stream:
      allOf:
        - $ref: '#/components/schemas/Flow'
        - type: object
          required: [topic, state, waits_for]
          properties:
            topic: {type: string}
            state: {type: string}
            waits_for: {type: string}
    Note:
      type: object
      required: [subject, text]
      properties:
        subject: {type: string}
        text: {type: string}
    AgentDetails:
      allOf:
        - $ref: '#/components/schemas/Answer'
        - $ref: '#/components/schemas/Agent'
        - type: object
          required: [host, flash, managed, link_bytes_per_s, link_round_trip_ms, written_bytes_per_day, inputs, notes, streams, losses]
          properties:
            host: {type: string}
            flash: {type: boolean}
            managed: {type: boolean}
            link_bytes_per_s: {type: [integer, 'null'], format: int64}
            link_round_trip_ms: {type: [integer, 'null'], format: int64}
            written_bytes_per_day: {type: [integer, 'null'], format: int64}
            inputs:
              type: array
              items:
                type: object
                required: [name, mapping]
                properties:
                  name: {type: string}
                  mapping: {type: string}
            notes: {type: array, items: {$ref: '#/components/schemas/Note'}}
            streams: {type: array, items: {$ref: '#/components/schemas/Stream'}}
            losses: {type: array, items: {$ref: '#/components/schemas/Loss'}}
    Loss:
      type: object
      required: [name, kind, reporter, topic, subject, reason, explanation, events, records, first_ms, last_ms]
      properties:
        name: {type: string}
        kind: {type: string}
        reporter: {type: string}
        topic: {type: string}
        subject: {type: string}
        reason: {type: string}
        explanation: {type: string}
        events: {type: [integer, 'null'], format: int64}
        records: {type: [integer, 'null'], format: int64}
        first_ms: {type: [integer, 'null'], format: int64}
        last_ms: {type: [integer, 'null'], format: int64}
    Losses:
      allOf:
        - $ref: '#/components/schemas/Page'
        - type: object
          required: [losses]
          properties:
            losses: {type: array, items: {$ref: '#/components/schemas/Loss'}}
    Period:
      type: object
      required: [from_ms, to_ms, state]
      properties:
        from_ms: {type: [integer, 'null'], format: int64}
        to_ms: {type: [integer, 'null'], format: int64}
        state: {type: string}
        agent: {type: string}
        subject: {type: string}
        reason: {type: string}
        explanation: {type: string}
        events: {type: [integer, 'null'], format: int64}
        events_max: {type: [integer, 'null'], format: int64}
    Coverage:
      allOf:
        - $ref: '#/components/schemas/Answer'
        - type: object
          required: [site, complete_until_ms, periods, bar]
          properties:
            from_ms: {type: [integer, 'null'], format: int64}
            to_ms: {type: [integer, 'null'], format: int64}
            state: {type: string}
            site: {type: string}
            complete_until_ms: {type: [integer, 'null'], format: int64}
            periods: {type: array, items: {$ref: '#/components/schemas/Period'}}
            bar: {type: array, items: {$ref: '#/components/schemas/Period'}}
    LogbookRow:
      type: object
      required: [event_ms, arrival_ms, open_ms, closed_ms, time_uncertain, key, door, room, sentence, event, result, person,
        person_name, card]
      properties:
        event_ms: {type: [integer, 'null'], format: int64}
        arrival_ms: {type: [integer, 'null'], format: int64}
        open_ms: {type: [integer, 'null'], format: int64}
        closed_ms: {type: [integer, 'null'], format: int64}
        time_uncertain: {type: boolean}
        key: {type: string}
        door: {type: string}
        room: {type: string}
        sentence: {type: string}
        event: {type: string}
        result: {type: string}
        person: {type: string}
        person_name: {type: string}
        card: {type: string}
    DoorSpan:
      type: object
      required: [from_ms, to_ms, open_ms]
      properties:
        from_ms: {type: [integer, 'null'], format: int64}
        to_ms: {type: [integer, 'null'], format: int64}
        open_ms: {type: [integer, 'null'], format: int64}
    DoorBar:
      type: object
      required: [from_ms, to_ms, openings, spans]
      properties:
        from_ms: {type: [integer, 'null'], format: int64}
        to_ms: {type: [integer, 'null'], format: int64}
        openings: {type: [integer, 'null'], format: int64}
        spans: {type: array, items: {$ref: '#/components/schemas/DoorSpan'}}
    LogbookStep:
      description: 'Each answer replaces the one before.'
      allOf:
        - $ref: '#/components/schemas/Answer'
        - type: object
          required: [next, matching, kept_from_ms, lacks_rights, topics]
          properties:
            next: {type: string, description: 'The next `cursor`, for 20 seconds. Empty at the end.'}
            matching: {type: integer, format: int64}
            kept_from_ms: {type: [integer, 'null'], format: int64}
            lacks_rights: {type: boolean}
            missing: {$ref: '#/components/schemas/MissingPeriod'}
            missing_periods: {type: array, items: {$ref: '#/components/schemas/MissingPeriod'}}
            topics: {type: array, items: {type: string}}
    Logbook:
      allOf:
        - $ref: '#/components/schemas/LogbookStep'
        - type: object
          required: [rows, counts]
          properties:
            rows: {type: array, items: {$ref: '#/components/schemas/LogbookRow'}}
            counts: {type: object, additionalProperties: {type: integer}}
            bar: {$ref: '#/components/schemas/DoorBar'}
    LogbookSheet:
      allOf:
        - $ref: '#/components/schemas/LogbookStep'
        - type: object
          properties:
            csv: {type: string, description: 'Only in the last answer.'}
    Command:
      type: object
      required: [sent_ms, outcome_ms, topic, value, outcome, reason]
      properties:
        sent_ms: {type: [integer, 'null'], format: int64}
        outcome_ms: {type: [integer, 'null'], format: int64}
        topic: {type: string}
        value: {type: string}
        outcome: {type: string, description: 'Empty while the command waits.'}
        reason: {type: string}
    Commands:
      allOf:
        - $ref: '#/components/schemas/Answer'
        - type: object
          required: [commands, topics, incomplete]
          properties:
            commands: {type: array, items: {$ref: '#/components/schemas/Command'}}
            topics: {type: array, items: {type: string}}
            incomplete: {type: boolean}
    Topic:
      type: object
      required: [name, cleanup, internal, partitions, replicas, offline, under_replicated, events, bytes, retention_ms,
        tiered_bytes, tiered_stored_bytes, not_uploaded_bytes, not_uploaded_ms, events_per_s, groups]
      properties:
        name: {type: string}
        cleanup: {type: string}
        internal: {type: boolean}
        partitions: {type: [integer, 'null'], format: int64}
        replicas: {type: [integer, 'null'], format: int64}
        offline: {type: [integer, 'null'], format: int64}
        under_replicated: {type: [integer, 'null'], format: int64}
        events: {type: [integer, 'null'], format: int64}
        bytes: {type: [integer, 'null'], format: int64}
        retention_ms: {type: [integer, 'null'], format: int64}
        tiered_bytes: {type: [integer, 'null'], format: int64}
        tiered_stored_bytes: {type: [integer, 'null'], format: int64}
        not_uploaded_bytes: {type: [integer, 'null'], format: int64}
        not_uploaded_ms: {type: [integer, 'null'], format: int64}
        events_per_s: {type: [number, 'null']}
        groups: {type: array, items: {type: string}}
    Topics:
      allOf:
        - $ref: '#/components/schemas/Page'
        - type: object
          required: [topics]
          properties:
            topics: {type: array, items: {$ref: '#/components/schemas/Topic'}}
    Partition:
      type: object
      required: [partition, leader, start, end, bytes, replicas, in_sync]
      properties:
        partition: {type: integer, format: int64}
        leader: {type: [integer, 'null'], format: int64}
        start: {type: [integer, 'null'], format: int64}
        end: {type: [integer, 'null'], format: int64}
        bytes: {type: [integer, 'null'], format: int64}
        replicas: {type: array, items: {type: integer}}
        in_sync: {type: array, items: {type: integer}}
    TopicDetails:
      allOf:
        - $ref: '#/components/schemas/Answer'
        - $ref: '#/components/schemas/Topic'
        - type: object
          required: [partition_list]
          properties:
            partition_list: {type: array, items: {$ref: '#/components/schemas/Partition'}}
    Setting:
      type: object
      required: [name, value, overridden]
      properties:
        name: {type: string}
        value: {type: string}
        overridden: {type: boolean}
    Settings:
      allOf:
        - $ref: '#/components/schemas/Answer'
        - type: object
          required: [settings]
          properties:
            settings: {type: array, items: {$ref: '#/components/schemas/Setting'}}
    Group:
      type: object
      required: [name, state, type, assignor, trend, members, lag, lag_ms, expired, topics]
      properties:
        name: {type: string}
        state: {type: string}
        type: {type: string}
        assignor: {type: string}
        trend: {type: string}
        members: {type: [integer, 'null'], format: int64}
        lag: {type: [integer, 'null'], format: int64}
        lag_ms: {type: [integer, 'null'], format: int64}
        uncommitted: {type: integer, format: int64, description: 'Partitions with events that `lag` leaves out, since they have no commit.'}
        expired: {type: [integer, 'null'], format: int64}
        topics: {type: array, items: {type: string}}
    Groups:
      allOf:
        - $ref: '#/components/schemas/Page'
        - type: object
          required: [groups]
          properties:
            groups: {type: array, items: {$ref: '#/components/schemas/Group'}}
    Member:
      type: object
      required: [member, client, host, protocol, partitions]
      properties:
        member: {type: string}
        client: {type: string}
        host: {type: string}
        protocol: {type: string}
        partitions: {type: [integer, 'null'], format: int64}
    Position:
      type: object
      required: [topic, member, next_member, partition, committed, end, lag, lag_ms]
      properties:
        topic: {type: string}
        member: {type: string}
        next_member: {type: string}
        partition: {type: [integer, 'null'], format: int64}
        committed: {type: [integer, 'null'], format: int64}
        end: {type: [integer, 'null'], format: int64}
        lag: {type: [integer, 'null'], format: int64}
        lag_ms: {type: [integer, 'null'], format: int64}
    Moment:
      type: object
      required: [at_ms]
      properties:
        at_ms: {type: integer, format: int64}
        events_per_s: {type: [number, 'null']}
        backlog: {type: [number, 'null']}
        lag: {type: [number, 'null']}
        lag_ms: {type: [number, 'null']}
    GroupDetails:
      allOf:
        - $ref: '#/components/schemas/Answer'
        - $ref: '#/components/schemas/Group'
        - type: object
          required: [member_list, partition_list, history]
          properties:
            member_list: {type: array, items: {$ref: '#/components/schemas/Member'}}
            partition_list: {type: array, items: {$ref: '#/components/schemas/Position'}}
            history: {type: array, items: {$ref: '#/components/schemas/Moment'}}
    Job:
      type: object
      required: [name, worker, kind, state, reason, output, sql, inputs, since_ms, lag, records, late, dead_letters,
        records_per_s]
      properties:
        name: {type: string}
        worker: {type: string}
        kind: {type: string}
        state: {type: string}
        reason: {type: string}
        output: {type: string}
        sql: {type: string, description: 'Empty unless `workers` lists its worker.'}
        topics: {type: array, items: {type: string}, description: 'The topics whose events it reads.'}
        tables: {type: array, items: {type: string}, description: 'The topics that a query reads as lookup tables.'}
        window: {type: string}
        watched: {type: boolean, description: 'Whether it raises alerts.'}
        inputs: {type: array, items: {type: string}}
        since_ms: {type: [integer, 'null'], format: int64}
        lag: {type: [integer, 'null'], format: int64}
        records: {type: [integer, 'null'], format: int64}
        late: {type: [integer, 'null'], format: int64}
        dead_letters: {type: [integer, 'null'], format: int64}
        records_per_s: {type: [number, 'null']}
    FlowPart:
      type: object
      required: [id, kind, name, state, reason, detail, group, topics, events_per_s, lag, lag_ms, from, lookups, to,
        stale_behind, column, chain]
      properties:
        id: {type: string}
        kind: {type: string, description: 'sites, source, topic, query, service, sink or lake'}
        name: {type: string}
        state: {type: string, description: 'ok, warning, stale or fault'}
        reason: {type: string}
        detail: {type: string}
        group: {type: string}
        topics: {type: array, items: {type: string}, description: 'Its topic, or several with the same writers and readers.'}
        events_per_s: {type: [number, 'null']}
        lag: {type: [integer, 'null'], format: int64}
        lag_ms: {type: [integer, 'null'], format: int64}
        from: {type: array, items: {type: string}}
        lookups: {type: array, items: {type: string}, description: 'Those of `from` that are lookup tables.'}
        to: {type: array, items: {type: string}}
        stale_behind: {type: array, items: {type: string}, description: 'Up to three parts upstream that have a fault.'}
        column: {type: integer, format: int64}
        chain: {type: integer, format: int64}
    FlowGraph:
      allOf:
        - $ref: '#/components/schemas/Answer'
        - type: object
          required: [parts, unconnected_topics, omitted, silent_workers]
          properties:
            parts: {type: array, items: {$ref: '#/components/schemas/FlowPart'}}
            unconnected_topics: {type: array, items: {type: string}}
            omitted: {type: integer, format: int64}
            silent_workers: {type: array, items: {type: string}}
    Connectors:
      allOf:
        - $ref: '#/components/schemas/Page'
        - type: object
          required: [connectors, silent_workers]
          properties:
            connectors: {type: array, items: {$ref: '#/components/schemas/Job'}}
            silent_workers: {type: array, items: {type: string}}
    Queries:
      allOf:
        - $ref: '#/components/schemas/Page'
        - type: object
          required: [queries, silent_workers]
          properties:
            queries: {type: array, items: {$ref: '#/components/schemas/Job'}}
            silent_workers: {type: array, items: {type: string}}
    QueryDetails:
      allOf:
        - $ref: '#/components/schemas/Answer'
        - $ref: '#/components/schemas/Job'
    Lake:
      type: object
      required: [name, commit_every_ms, tables, slowest_sites, sites, commands]
      properties:
        name: {type: [string, 'null']}
        commit_every_ms: {type: [integer, 'null'], format: int64}
        tables: {type: [array, 'null'], items: {type: object}}
        slowest_sites: {type: [array, 'null'], items: {type: object}}
        sites: {}
        commands: {type: array, items: {type: string}}
    Lakes:
      allOf:
        - $ref: '#/components/schemas/Answer'
        - type: object
          required: [lakes, silent_workers, shows_token]
          properties:
            lakes: {type: array, items: {$ref: '#/components/schemas/Lake'}}
            silent_workers: {type: array, items: {type: string}}
            jobs: {type: array, items: {$ref: '#/components/schemas/Job'}}
            shows_token: {type: boolean}
    TrailEntry:
      type: object
      required: [id, user, address, source, action, topic, site, fields, detail, writer, time_ms, from_ms, to_ms, count]
      properties:
        id: {type: string}
        user: {type: string}
        address: {type: string}
        source: {type: string}
        action: {type: string}
        topic: {type: string}
        site: {type: string}
        fields: {type: string}
        detail: {type: string}
        writer: {type: string}
        time_ms: {type: [integer, 'null'], format: int64}
        from_ms: {type: [integer, 'null'], format: int64}
        to_ms: {type: [integer, 'null'], format: int64}
        count: {type: [integer, 'null'], format: int64}
    Trail:
      allOf:
        - $ref: '#/components/schemas/Answer'
        - type: object
          required: [entries, erasures, next]
          properties:
            entries: {type: array, items: {$ref: '#/components/schemas/TrailEntry'}}
            erasures: {type: array, items: {$ref: '#/components/schemas/TrailEntry'}}
            next: {type: [integer, 'null'], format: int64}
    Alert:
      type: object
      required: [kind, level, title, detail, remedy, link, since_ms]
      properties:
        kind: {type: string}
        level: {type: string}
        title: {type: string}
        detail: {type: string}
        remedy: {type: string}
        link: {type: string}
        causes: {type: integer, format: int64, description: '`since_ms` is that of the oldest.'}
        class: {type: string, enum: [danger, today, later, record]}
        since_ms: {type: [integer, 'null'], format: int64}
    Node:
      type: object
      required: [node, address, online, leaving, leaders, replicas, in_sync, log_bytes, disk_free_bytes, disk_full_in_ms]
      properties:
        node: {type: integer, format: int64}
        address: {type: string}
        online: {type: boolean}
        leaving: {type: boolean}
        leaders: {type: [integer, 'null'], format: int64}
        replicas: {type: [integer, 'null'], format: int64}
        in_sync: {type: [integer, 'null'], format: int64}
        log_bytes: {type: [integer, 'null'], format: int64}
        disk_free_bytes: {type: [integer, 'null'], format: int64}
        disk_full_in_ms: {type: [integer, 'null'], format: int64}
    SiteTotals:
      type: object
      required: [agents, online, gateways, backlog, bytes, oldest_ms]
      properties:
        agents: {type: [integer, 'null'], format: int64}
        online: {type: [integer, 'null'], format: int64}
        gateways: {type: [integer, 'null'], format: int64}
        backlog: {type: [integer, 'null'], format: int64}
        bytes: {type: [integer, 'null'], format: int64}
        oldest_ms: {type: [integer, 'null'], format: int64}
    LogTotals:
      type: object
      required: [cluster_id, topics, partitions, offline_partitions, events, bytes, events_per_s]
      properties:
        cluster_id: {type: string}
        topics: {type: [integer, 'null'], format: int64}
        partitions: {type: [integer, 'null'], format: int64}
        offline_partitions: {type: [integer, 'null'], format: int64}
        events: {type: [integer, 'null'], format: int64}
        bytes: {type: [integer, 'null'], format: int64}
        events_per_s: {type: [number, 'null']}
    LagTotals:
      type: object
      required: [lag, lag_ms]
      properties:
        uncommitted: {type: integer, format: int64, description: 'Partitions with events that `lag` leaves out, since they have no commit.'}
        lag: {type: [integer, 'null'], format: int64}
        lag_ms: {type: [integer, 'null'], format: int64}
    DeviceTotals:
      type: object
      required: [devices, silent, low_batteries]
      properties:
        devices: {type: [integer, 'null'], format: int64}
        silent: {type: [integer, 'null'], format: int64}
        destinations: {type: [integer, 'null'], format: int64}
        low_batteries: {type: [integer, 'null'], format: int64}
    LossTotals:
      type: object
      required: [lost, dead_letters]
      properties:
        lost: {type: [integer, 'null'], format: int64}
        dead_letters: {type: [integer, 'null'], format: int64}
    Uncovered:
      type: object
      required: [count, sites, pipeline]
      properties:
        count: {type: [integer, 'null'], format: int64}
        sites: {type: array, items: {type: string}}
        pipeline: {type: boolean}
    Overview:
      allOf:
        - $ref: '#/components/schemas/Answer'
        - type: object
          required: [alerts, alarms, mutes, alarm_count, mute_count, backup_ms, uncovered, sites, log, consumers, devices, losses,
            nodes, history]
          properties:
            alerts: {type: array, items: {$ref: '#/components/schemas/Alert'}}
            alarms: {type: array, items: {$ref: '#/components/schemas/Notice'}}
            mutes: {type: array, items: {$ref: '#/components/schemas/Mute'}}
            alarm_count: {type: integer, format: int64}
            mute_count: {type: integer, format: int64}
            backup_ms: {type: [integer, 'null'], format: int64}
            uncovered: {$ref: '#/components/schemas/Uncovered'}
            sites: {$ref: '#/components/schemas/SiteTotals'}
            log: {$ref: '#/components/schemas/LogTotals'}
            consumers: {$ref: '#/components/schemas/LagTotals'}
            devices: {$ref: '#/components/schemas/DeviceTotals'}
            losses: {$ref: '#/components/schemas/LossTotals'}
            nodes: {type: array, items: {$ref: '#/components/schemas/Node'}}
            history: {type: array, items: {$ref: '#/components/schemas/Moment'}}
    Routes:
      type: object
      required: [routes]
      properties:
        routes: {type: array, items: {type: string}}
    Login:
      type: object
      required: [user, password]
      properties:
        user: {type: string}
        password: {type: string}
        stay: {type: boolean}
    Token:
      type: object
      required: [token]
      properties:
        token: {type: string}
        stays: {type: boolean, description: 'The token lasts 30 days, also through restarts.'}
    Empty:
      type: object
    Done:
      type: object
      required: [message]
      properties:
        message: {type: string}
    Acknowledge:
      type: object
      required: [id]
      properties:
        id: {type: string}
        note: {type: string}
        take: {type: boolean}
    MuteForm:
      type: object
      required: [for_ms, why]
      properties:
        for_ms: {type: integer, format: int64}
        why: {type: string}
        site: {type: string}
        id: {type: string}
        key: {type: string}
        alarm: {type: string}
    Unmute:
      type: object
      required: [id]
      properties:
        id: {type: string}
    Name:
      type: object
      required: [key]
      properties:
        key: {type: string}
        name: {type: string}
        room: {type: string}
    LimitForm:
      type: object
      required: [key, test]
      properties:
        key: {type: string}
        test: {type: string, enum: [above, below, open, entry]}
        field: {type: string}
        limit: {type: number}
        for_ms: {type: integer, format: int64}
        hours: {type: string}
        zone: {type: string, description: 'Of the hours. It is needed at a site that has none.'}
        replaces: {type: string, description: 'The `id` of a limit to change. Without it, the others stay.'}
    Unlimit:
      type: object
      required: [key, id]
      properties:
        key: {type: string}
        id: {type: string}
    Notification:
      type: object
      required: [id, type, source, title, body, text, link, opened, resolved, opened_count, resolved_count, missed_count]
      properties:
        id: {type: string, description: 'The same when a message is sent again.'}
        type: {type: string, enum: [alarms, alerts, digest, test], description: 'What the message is about.'}
        source: {type: string, description: 'The installation''s name.'}
        title: {type: string, description: 'One line.'}
        body: {type: string, description: 'The message as plain text.'}
        text: {type: string, description: 'The same for a chat.'}
        link: {type: string, description: 'A page of the console.'}
        opened: {type: array, items: {$ref: '#/components/schemas/Notice'}, description: 'What has begun: up to 1,000 rows, or 20 for `slack`.'}
        resolved: {type: array, items: {$ref: '#/components/schemas/Notice'}, description: 'What has ended, likewise.'}
        opened_count: {type: integer, format: int64, description: 'All that has begun.'}
        resolved_count: {type: integer, format: int64, description: 'All that has ended.'}
        missed_count: {type: integer, format: int64, description: 'So many of the first rows of `resolved` began and ended since the last message.'}
        reminded: {type: array, items: {$ref: '#/components/schemas/Notice'}, description: 'With `reminders = true`, alarms that nobody has taken.'}
        taken: {type: array, items: {$ref: '#/components/schemas/Notice'}, description: 'With `reminders = true`, alarms that somebody has taken.'}
        reminded_count: {type: integer, format: int64, description: 'All rows of `reminded`.'}
        taken_count: {type: integer, format: int64, description: 'All rows of `taken`.'}
        brief: {type: boolean, description: 'The receiver has refused this message, so it now has the counts and empty lists.'}
