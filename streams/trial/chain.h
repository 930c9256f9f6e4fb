#pragma once
// `edgelog-streams chain QUERIES [EXPECTED]`, which `edgelog test`, `plan` and `apply` run. It checks the queries below
// a directory, and runs them over the records of standard input, each after those whose results it reads. A line
// {"topic":"edgelog.sites","key":SITE,"zone":...} gives a site its time zone.
// It prints every record and result as {"topic":...,"query":...,"row":...}, and compares those of each TOPIC.jsonl in
// the directory EXPECTED, unless that argument is empty.
// Without it, it only prints {"query":...,"uses_previous":...,"refusal_if_new":...,"columns":[...]} for each query.

namespace edgelog::streams {

// `argv[0]` is "chain". Exit codes: 0; 1 if the rows differ; 2 for a wrong file.
int chain_command(int argc, const char* const* argv);

}  // namespace edgelog::streams
