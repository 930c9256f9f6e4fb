-- The average temperature of each device over five minutes of its own clock.

CREATE TABLE climate (
  device STRING,
  temperature_c DOUBLE,
  headers MAP<STRING, BYTES> METADATA VIRTUAL,
  -- A clock that the agent does not trust must not advance the watermark.
  trusted AS CAST(headers['edgelog.clock'] AS STRING) = 'ok',
  measured AS TO_TIMESTAMP_LTZ(CASE CAST(headers['edgelog.clock'] AS STRING)
    WHEN 'ok' THEN CAST(CAST(headers['edgelog.time'] AS STRING) AS BIGINT) ELSE 0 END, 3),
  WATERMARK FOR measured AS measured - INTERVAL '5' MINUTE
) WITH (
  'connector' = 'kafka',
  'topic' = 'climate',
  'properties.bootstrap.servers' = '${brokers}',
  'properties.group.id' = 'flink-climate',
  'scan.startup.mode' = 'earliest-offset',
  'scan.watermark.idle-timeout' = '1 min',
  'key.format' = 'raw',
  'key.fields' = 'device',
  'value.format' = 'json',
  'value.fields-include' = 'EXCEPT_KEY'
);

CREATE TABLE averages (
  device STRING,
  window_start TIMESTAMP(3),
  temperature_c DOUBLE,
  readings BIGINT
) WITH (
  'connector' = 'kafka',
  'topic' = 'climate-flink',
  'properties.bootstrap.servers' = '${brokers}',
  'sink.delivery-guarantee' = 'exactly-once',
  'sink.transactional-id-prefix' = 'flink-climate',
  'sink.transaction-naming-strategy' = 'POOLING',
  'key.format' = 'raw',
  'key.fields' = 'device',
  'value.format' = 'json',
  'value.json.timestamp-format.standard' = 'ISO-8601'
);

INSERT INTO averages
SELECT device, window_start, AVG(temperature_c), COUNT(*)
FROM TABLE(TUMBLE(TABLE climate, DESCRIPTOR(measured), INTERVAL '5' MINUTE))
WHERE trusted AND temperature_c IS NOT NULL
GROUP BY device, window_start, window_end;
