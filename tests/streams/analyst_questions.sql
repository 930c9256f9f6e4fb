-- Model-written questions about the recorded buildings, typed without the manual; analyst_test.py asks them.
-- `duckdb` is DuckDB's spelling, where it differs. `advice` is a part of the refusal, and `again` follows that refusal.

-- 1 Lowest, mean and highest temperature of each sensor
SELECT name, min(value), round(avg(value)::numeric, 1) AS mean, max(value) FROM climate WHERE attribute = 'temperature' GROUP BY name ORDER BY name;
-- advice: need no cast
-- again: SELECT name, min(value), round(avg(value), 1) AS mean, max(value) FROM climate WHERE attribute = 'temperature' GROUP BY name ORDER BY name;

-- 2 Daily mean in the garden, in Dutch days
SELECT (event_time AT TIME ZONE 'Europe/Amsterdam')::date AS day, avg(value) FROM climate WHERE attribute = 'temperature' AND name LIKE 'Garden%' GROUP BY 1 ORDER BY 1;
-- advice: local_time(
-- again: SELECT date(local_time(event_time, 'Europe/Amsterdam')) AS day, avg(value) FROM climate WHERE attribute = 'temperature' AND name LIKE 'Garden%' GROUP BY 1 ORDER BY 1;

-- 3 Motion by local hour of the day
SELECT extract(hour FROM event_time AT TIME ZONE 'Europe/Amsterdam') AS hour, count(*) FROM "door-motion" WHERE value = 'active' GROUP BY 1 ORDER BY 1;
-- advice: strftime('%H'
-- again: SELECT CAST(strftime('%H', local_time(event_time, 'Europe/Amsterdam')) AS INTEGER) AS hour, count(*) FROM "door-motion" WHERE value = 'active' GROUP BY 1 ORDER BY 1;

-- 4 Busiest ten days at the main door
SELECT date_trunc('day', event_time AT TIME ZONE 'America/Los_Angeles') AS day, sum(people) AS entries FROM people WHERE direction = 'in' GROUP BY day ORDER BY entries DESC, day LIMIT 10;
-- advice: date(event_time) for the day
-- again: SELECT date(local_time(event_time, 'America/Los_Angeles')) AS day, sum(people) AS entries FROM people WHERE direction = 'in' GROUP BY day ORDER BY entries DESC, day LIMIT 10;

-- 5 In, out and the balance by week
SELECT date_trunc('week', event_time) AS week, sum(people) FILTER (WHERE direction = 'in') AS came, sum(people) FILTER (WHERE direction = 'out') AS went, sum(CASE direction WHEN 'in' THEN people ELSE -people END) AS balance FROM people GROUP BY 1 ORDER BY 1;
-- advice: 'weekday 1'
-- again: SELECT date(event_time, '-6 days', 'weekday 1') AS week, sum(people) FILTER (WHERE direction = 'in') AS came, sum(people) FILTER (WHERE direction = 'out') AS went, sum(CASE direction WHEN 'in' THEN people ELSE -people END) AS balance FROM people GROUP BY 1 ORDER BY 1;

-- 6 Median and 95th percentile of each room
SELECT room, percentile_cont(0.5) WITHIN GROUP (ORDER BY temperature) AS median, percentile_cont(0.95) WITHIN GROUP (ORDER BY temperature) AS p95 FROM flat GROUP BY room ORDER BY room;
-- advice: percentile(x, 95)
-- again: SELECT room, median(temperature) AS median, percentile(temperature, 95) AS p95 FROM flat GROUP BY room ORDER BY room;

-- 7 The latest temperature of each sensor
SELECT DISTINCT ON (name) name, event_time, value FROM climate WHERE attribute = 'temperature' ORDER BY name, event_time DESC;
-- advice: row_number()
-- again: SELECT name, event_time, value FROM (SELECT name, event_time, value, row_number() OVER (PARTITION BY name ORDER BY event_time DESC) AS n FROM climate WHERE attribute = 'temperature') WHERE n = 1 ORDER BY name;

-- 8 The longest silence of each sensor
WITH gaps AS (SELECT name, event_time - lag(event_time) OVER (PARTITION BY name ORDER BY event_time) AS gap FROM climate) SELECT name, max(gap) AS longest FROM gaps GROUP BY name ORDER BY longest DESC;
-- advice: unixepoch(b) - unixepoch(a)
-- again: WITH gaps AS (SELECT name, unixepoch(event_time) - unixepoch(lag(event_time) OVER (PARTITION BY name ORDER BY event_time)) AS gap FROM climate) SELECT name, max(gap) AS longest FROM gaps GROUP BY name ORDER BY longest DESC;

-- 9 Each device's share of all motion
SELECT name, count(*) AS n, round(100.0 * count(*) / sum(count(*)) OVER (), 1) AS pct FROM "door-motion" WHERE value = 'active' GROUP BY name ORDER BY n DESC;

-- 10 Rooms ranked by warmth
SELECT room, avg(temperature) AS mean, rank() OVER (ORDER BY avg(temperature) DESC) AS place FROM flat GROUP BY room ORDER BY place;

-- 11 Weekend against weekdays
SELECT CASE WHEN extract(isodow FROM event_time AT TIME ZONE 'America/Los_Angeles') IN (6, 7) THEN 'weekend' ELSE 'weekday' END AS kind, avg(people), stddev(people) FROM people WHERE direction = 'in' GROUP BY 1 ORDER BY 1;
-- advice: ISODOW is
-- again: SELECT CASE WHEN (strftime('%w', local_time(event_time, 'America/Los_Angeles')) + 6) % 7 + 1 IN (6, 7) THEN 'weekend' ELSE 'weekday' END AS kind, avg(people), stddev(people) FROM people WHERE direction = 'in' GROUP BY 1 ORDER BY 1;

-- 12 Seven-day moving mean of entries
WITH daily AS (SELECT event_time::date AS day, sum(people) AS n FROM people WHERE direction = 'in' GROUP BY 1) SELECT day, n, avg(n) OVER (ORDER BY day ROWS BETWEEN 6 PRECEDING AND CURRENT ROW) AS smooth FROM daily ORDER BY day;
-- advice: date(x)
-- again: WITH daily AS (SELECT date(event_time) AS day, sum(people) AS n FROM people WHERE direction = 'in' GROUP BY 1) SELECT day, n, avg(n) OVER (ORDER BY day ROWS BETWEEN 6 PRECEDING AND CURRENT ROW) AS smooth FROM daily ORDER BY day;

-- 13 Share of humid readings
SELECT room, avg((humidity > 60)::int) AS humid FROM flat WHERE humidity IS NOT NULL GROUP BY room ORDER BY room;
-- advice: AS INTEGER
-- again: SELECT room, avg(CAST(round(humidity > 60) AS INTEGER)) AS humid FROM flat WHERE humidity IS NOT NULL GROUP BY room ORDER BY room;

-- 14 How complete are the fields
SELECT count(*), count(temperature), count(humidity), count(*) - count(setpoint) AS without_setpoint, count(DISTINCT room) FROM flat;

-- 15 Devices with "room" in their name
SELECT DISTINCT name FROM house WHERE name ILIKE '%room%' AND name NOT ILIKE 'bath%' ORDER BY 1;
-- advice: lower(x) LIKE
-- again: SELECT DISTINCT name FROM house WHERE lower(name) LIKE '%room%' AND lower(name) NOT LIKE 'bath%' ORDER BY 1;

-- 16 Events by the room part of the name
SELECT lower(trim(split_part(name, '(', 1))) AS room, count(*) FROM climate GROUP BY 1 HAVING count(*) > 500 ORDER BY 2 DESC;

-- 17 Regular expression on names
SELECT name, count(*) FROM climate WHERE name ~ '^(Kitchen|Attic).*' GROUP BY name ORDER BY name;
-- advice: GLOB
-- again: SELECT name, count(*) FROM climate WHERE name GLOB 'Kitchen*' OR name GLOB 'Attic*' GROUP BY name ORDER BY name;

-- 18 Mean power of each plug
SELECT name, avg(value::numeric) AS watts, max(value::float) AS peak FROM house WHERE attribute = 'power' GROUP BY name ORDER BY watts DESC NULLS LAST;
-- advice: AS REAL
-- again: SELECT name, avg(CAST(value AS REAL)) AS watts, max(CAST(value AS REAL)) AS peak FROM house WHERE attribute = 'power' GROUP BY name ORDER BY watts DESC NULLS LAST;

-- 19 The boiler's energy a day
SELECT date(event_time) AS day, max(value::numeric) - min(value::numeric) AS kwh FROM house WHERE attribute = 'energy' AND name = 'Kitchen (boiler)' GROUP BY 1 ORDER BY 1;
-- advice: AS REAL
-- again: SELECT date(event_time) AS day, max(CAST(value AS REAL)) - min(CAST(value AS REAL)) AS kwh FROM house WHERE attribute = 'energy' AND name = 'Kitchen (boiler)' GROUP BY 1 ORDER BY 1;

-- 20 Between two dates
SELECT count(*) FROM climate WHERE event_time BETWEEN '2023-03-20' AND '2023-03-22';

-- 21 The last day of the recording
SELECT name, count(*) FROM climate WHERE event_time > (SELECT max(event_time) FROM climate) - interval '24 hours' GROUP BY name ORDER BY name;
-- advice: datetime(event_time, '+5
-- again: SELECT name, count(*) FROM climate WHERE event_time > datetime((SELECT max(event_time) FROM climate), '-24 hours') GROUP BY name ORDER BY name;

-- 22 Doors opened at night
SELECT name, event_time FROM "door-motion" WHERE value = 'open' AND (event_time AT TIME ZONE 'Europe/Amsterdam')::time NOT BETWEEN '07:00' AND '22:00' ORDER BY event_time, name;
-- advice: time(x)
-- again: SELECT name, event_time FROM "door-motion" WHERE value = 'open' AND time(local_time(event_time, 'Europe/Amsterdam')) NOT BETWEEN '07:00' AND '22:00' ORDER BY event_time, name;

-- 23 How long doors stay open
WITH s AS (SELECT name, value, event_time, lead(event_time) OVER (PARTITION BY name ORDER BY event_time, value DESC) AS next_time FROM "door-motion" WHERE attribute = 'contact') SELECT name, avg(extract(epoch FROM next_time - event_time)) AS seconds FROM s WHERE value = 'open' GROUP BY name ORDER BY name;
-- advice: unixepoch(b) - unixepoch(a)
-- again: WITH s AS (SELECT name, value, event_time, lead(event_time) OVER (PARTITION BY name ORDER BY event_time, value DESC) AS next_time FROM "door-motion" WHERE attribute = 'contact') SELECT name, avg(unixepoch(next_time) - unixepoch(event_time)) AS seconds FROM s WHERE value = 'open' GROUP BY name ORDER BY name;

-- 24 The three warmest readings of each room
SELECT * FROM (SELECT room, temperature, row_number() OVER (PARTITION BY room ORDER BY temperature DESC) AS rn FROM flat WHERE temperature IS NOT NULL) t WHERE rn <= 3 ORDER BY room, rn;

-- 25 Inside against outside by day
WITH i AS (SELECT date_trunc('day', event_time) AS d, avg(value) AS t FROM climate WHERE attribute = 'temperature' AND loc <> 'garden' GROUP BY 1), o AS (SELECT date_trunc('day', event_time) AS d, avg(value) AS t FROM climate WHERE attribute = 'temperature' AND loc = 'garden' GROUP BY 1) SELECT d, i.t - o.t AS difference FROM i JOIN o USING (d) ORDER BY d;
-- advice: date(event_time) for the day
-- again: WITH i AS (SELECT date(event_time) AS d, avg(value) AS t FROM climate WHERE attribute = 'temperature' AND loc <> 'garden' GROUP BY 1), o AS (SELECT date(event_time) AS d, avg(value) AS t FROM climate WHERE attribute = 'temperature' AND loc = 'garden' GROUP BY 1) SELECT d, i.t - o.t AS difference FROM i JOIN o USING (d) ORDER BY d;

-- 26 Correlation of hourly temperature and humidity
SELECT room, corr(t, h) FROM (SELECT room, date_trunc('hour', event_time) AS hr, avg(temperature) t, avg(humidity) h FROM flat GROUP BY 1, 2) x GROUP BY room ORDER BY room;
-- advice: -00:%M:%f
-- again: SELECT room, corr(t, h) FROM (SELECT room, datetime(event_time, strftime('-00:%M:%f', event_time)) AS hr, avg(temperature) t, avg(humidity) h FROM flat GROUP BY 1, 2) x GROUP BY room ORDER BY room;

-- 27 Histogram of temperatures
SELECT floor(temperature / 2) * 2 AS bucket, count(*) FROM flat WHERE temperature IS NOT NULL GROUP BY bucket ORDER BY bucket;

-- 28 Quarter hours of one morning
SELECT date_bin('15 minutes', event_time, TIMESTAMPTZ '2023-01-01 00:00+00') AS slot, count(*) FROM "door-motion" WHERE event_time >= TIMESTAMPTZ '2023-03-21 07:00+01' AND event_time < TIMESTAMPTZ '2023-03-21 07:00+01' + INTERVAL '3 hours' GROUP BY 1 ORDER BY 1;
-- duckdb: SELECT time_bucket(INTERVAL '15 minutes', event_time) AS slot, count(*) FROM "door-motion" WHERE event_time >= TIMESTAMPTZ '2023-03-21 07:00:00+01' AND event_time < TIMESTAMPTZ '2023-03-21 07:00:00+01' + INTERVAL '3 hours' GROUP BY 1 ORDER BY 1;
-- advice: 900 * 900
-- again: SELECT datetime(unixepoch(event_time) / 900 * 900, 'unixepoch') AS slot, count(*) FROM "door-motion" WHERE event_time >= '2023-03-21 07:00+01' AND event_time < datetime('2023-03-21 07:00+01', '+3 hours') GROUP BY 1 ORDER BY 1;

-- 29 Entries by month, as text
SELECT to_char(event_time, 'YYYY-MM') AS month, sum(people) FROM people WHERE direction = 'in' GROUP BY 1 ORDER BY 1;
-- duckdb: SELECT strftime(event_time, '%Y-%m') AS month, sum(people) FROM people WHERE direction = 'in' GROUP BY 1 ORDER BY 1;
-- advice: strftime(
-- again: SELECT strftime('%Y-%m', event_time) AS month, sum(people) FROM people WHERE direction = 'in' GROUP BY 1 ORDER BY 1;

-- 30 What each device measures
SELECT name, string_agg(DISTINCT attribute, ', ' ORDER BY attribute) AS measures FROM climate GROUP BY name ORDER BY name;
-- advice: group_concat
-- again: SELECT name, group_concat(attribute, ', ') AS measures FROM (SELECT DISTINCT name, attribute FROM climate ORDER BY name, attribute) GROUP BY name ORDER BY name;

-- 31 The usual setpoint
SELECT room, mode() WITHIN GROUP (ORDER BY setpoint) AS usual FROM flat WHERE setpoint IS NOT NULL GROUP BY room ORDER BY room;
-- advice: commonest
-- again: SELECT room, setpoint FROM (SELECT room, setpoint, row_number() OVER (PARTITION BY room ORDER BY count(*) DESC, setpoint) AS n FROM flat WHERE setpoint IS NOT NULL GROUP BY room, setpoint) WHERE n = 1 ORDER BY room;

-- 32 Ratio of out to in
SELECT extract(month FROM event_time)::int AS m, sum(people) FILTER (WHERE direction = 'out')::float / nullif(sum(people) FILTER (WHERE direction = 'in'), 0) AS ratio FROM people GROUP BY 1 ORDER BY 1;
-- advice: %m the month
-- again: SELECT CAST(strftime('%m', event_time) AS INTEGER) AS m, CAST(sum(people) FILTER (WHERE direction = 'out') AS REAL) / nullif(sum(people) FILTER (WHERE direction = 'in'), 0) AS ratio FROM people GROUP BY 1 ORDER BY 1;

-- 33 People inside over one day
SELECT event_time, sum(sum(CASE WHEN direction = 'in' THEN people ELSE -people END)) OVER (ORDER BY event_time) AS inside FROM people WHERE (event_time AT TIME ZONE 'America/Los_Angeles')::date = DATE '2005-09-14' GROUP BY event_time ORDER BY event_time;
-- advice: local_time(
-- again: SELECT event_time, sum(sum(CASE WHEN direction = 'in' THEN people ELSE -people END)) OVER (ORDER BY event_time) AS inside FROM people WHERE date(local_time(event_time, 'America/Los_Angeles')) = '2005-09-14' GROUP BY event_time ORDER BY event_time;

-- 34 Devices that report climate and no motion
SELECT name FROM climate EXCEPT SELECT name FROM "door-motion" ORDER BY name;

-- 35 Events of each topic
SELECT 'climate' AS topic, count(*) AS n FROM climate UNION ALL SELECT 'house', count(*) FROM house ORDER BY n DESC;

-- 36 Subtotals by floor
SELECT coalesce(level, 'all') AS floor, loc, count(*) FROM climate GROUP BY ROLLUP (level, loc) ORDER BY 1, 2 NULLS FIRST;
-- advice: UNION ALL
-- again: SELECT level AS floor, loc, count(*) FROM climate GROUP BY level, loc UNION ALL SELECT level, NULL, count(*) FROM climate GROUP BY level UNION ALL SELECT 'all', NULL, count(*) FROM climate ORDER BY 1, 2 NULLS FIRST;

-- 37 Outliers by z-score
WITH s AS (SELECT room, avg(humidity) AS m, stddev_samp(humidity) AS sd FROM flat GROUP BY room) SELECT f.room, count(*) AS outliers FROM flat f JOIN s ON s.room = f.room WHERE abs(f.humidity - s.m) > 3 * s.sd GROUP BY f.room ORDER BY 1;

-- 38 Hours without any motion
SELECT count(*) FROM generate_series(TIMESTAMPTZ '2023-03-20 00:00:00+00', TIMESTAMPTZ '2023-03-21 23:00:00+00', INTERVAL '1 hour') AS g(h) WHERE NOT EXISTS (SELECT 1 FROM "door-motion" m WHERE date_trunc('hour', m.event_time) = g.h);
-- advice: n || ' hours'
-- again: WITH RECURSIVE s(n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM s WHERE n < 47) SELECT count(*) FROM s WHERE NOT EXISTS (SELECT 1 FROM "door-motion" m WHERE datetime(m.event_time, strftime('-00:%M:%f', m.event_time)) = datetime('2023-03-20 00:00', n || ' hours'));

-- 39 Repeated rows
SELECT name, event_time, attribute, count(*) FROM house GROUP BY 1, 2, 3 HAVING count(*) > 1 ORDER BY 4 DESC, 1, 2, 3 LIMIT 10;

-- 40 First and last seen, and days between
SELECT name, min(event_time) AS first_seen, max(event_time) AS last_seen, max(event_time)::date - min(event_time)::date AS days FROM house GROUP BY name ORDER BY name;
-- advice: round(julianday(b) - julianday(a))
-- again: SELECT name, min(event_time) AS first_seen, max(event_time) AS last_seen, round(julianday(date(max(event_time))) - julianday(date(min(event_time)))) AS days FROM house GROUP BY name ORDER BY name;

-- 41 Did it freeze
SELECT name, bool_or(value < 0) AS froze, bool_and(value BETWEEN -20 AND 50) AS plausible FROM climate WHERE attribute = 'temperature' GROUP BY name ORDER BY name;
-- advice: max() tells
-- again: SELECT name, max(value < 0) AS froze, min(value BETWEEN -20 AND 50) AS plausible FROM climate WHERE attribute = 'temperature' GROUP BY name ORDER BY name;

-- 42 Change from week to week
WITH w AS (SELECT extract(week FROM event_time) AS wk, sum(people) AS n FROM people GROUP BY 1) SELECT wk, n, round(100.0 * (n - lag(n) OVER w) / lag(n) OVER w, 2) AS change FROM w WINDOW w AS (ORDER BY wk) ORDER BY wk;
-- advice: ISO week
-- again: WITH w AS (SELECT floor((strftime('%j', event_time, '-3 days', 'weekday 4') + 6) / 7.0) AS wk, sum(people) AS n FROM people GROUP BY 1) SELECT wk, n, round(100.0 * (n - lag(n) OVER w) / lag(n) OVER w, 2) AS change FROM w WINDOW w AS (ORDER BY wk) ORDER BY wk;

-- 43 Heating degree days
SELECT sum(greatest(18 - t, 0)) AS hdd FROM (SELECT event_time::date, avg(value) AS t FROM climate WHERE name = 'Garden air (sensor)' AND attribute = 'temperature' GROUP BY 1) d;
-- advice: max(a, b)
-- again: SELECT sum(max(18 - t, 0)) AS hdd FROM (SELECT date(event_time), avg(value) AS t FROM climate WHERE name = 'Garden air (sensor)' AND attribute = 'temperature' GROUP BY 1) d;

-- 44 The text time of the hub
SELECT date_part('dow', epoch::timestamptz) AS dow, count(DISTINCT epoch::timestamptz::date) AS days, count(*) FROM climate GROUP BY 1 ORDER BY 1;
-- advice: %w the weekday
-- again: SELECT CAST(strftime('%w', epoch) AS INTEGER) AS dow, count(DISTINCT date(epoch)) AS days, count(*) FROM climate GROUP BY 1 ORDER BY 1;

-- 45 A label with Fahrenheit
SELECT room || ': ' || round(max(temperature) * 9 / 5 + 32)::int || ' F' AS label FROM flat GROUP BY room ORDER BY 1;
-- advice: round(x) AS INTEGER
-- again: SELECT room || ': ' || CAST(round(max(temperature) * 9 / 5 + 32) AS INTEGER) || ' F' AS label FROM flat GROUP BY room ORDER BY 1;

-- 46 Readings without a unit
SELECT coalesce(nullif(unit, ''), 'none') AS unit, count(*) FROM house GROUP BY 1 ORDER BY 2 DESC, 1;

-- 47 Four-hour blocks by whole-number division
SELECT extract(hour FROM event_time)::int / 4 AS block, sum(people) FROM people GROUP BY 1 ORDER BY 1;
-- duckdb: SELECT extract(hour FROM event_time)::int // 4 AS block, sum(people) FROM people GROUP BY 1 ORDER BY 1;
-- advice: %H the hour
-- again: SELECT floor(CAST(strftime('%H', event_time) AS INTEGER) / 4) AS block, sum(people) FROM people GROUP BY 1 ORDER BY 1;

-- 48 Highest setpoints first, NULLs as they fall
SELECT setpoint, count(*) FROM flat GROUP BY setpoint ORDER BY setpoint DESC LIMIT 3;

-- 49 Motion in the kitchen within a minute of the main door
SELECT count(*) FROM "door-motion" d WHERE d.name = 'Door (main)' AND d.value = 'open' AND EXISTS (SELECT 1 FROM "door-motion" m WHERE m.name LIKE 'Kitchen%' AND m.value = 'active' AND m.event_time BETWEEN d.event_time AND d.event_time + interval '1 minute');
-- advice: '+5 minutes'
-- again: SELECT count(*) FROM "door-motion" d WHERE d.name = 'Door (main)' AND d.value = 'open' AND EXISTS (SELECT 1 FROM "door-motion" m WHERE m.name LIKE 'Kitchen%' AND m.value = 'active' AND m.event_time BETWEEN d.event_time AND datetime(d.event_time, '+1 minute'));

-- 50 Trend of each room in degrees a day
SELECT room, regr_slope(temperature, extract(epoch FROM event_time) / 86400) AS per_day FROM flat GROUP BY room ORDER BY room;
-- advice: 1.0 * unixepoch(x)
-- again: SELECT room, regr_slope(temperature, 1.0 * unixepoch(event_time) / 86400) AS per_day FROM flat GROUP BY room ORDER BY room;
