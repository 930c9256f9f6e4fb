#pragma once
// `edgelog-streams chain QUERIES ZONE [EXPECTED]`, which `edgelog test`, `plan` and `apply` run. It checks the
// queries below a directory, and runs them over the records of standard input, each after those whose results it reads.
// It prints every record and result as {"topic":...,"query":...,"row":...}, and compares those of each TOPIC.jsonl in
// the directory EXPECTED.
// ZONE, which may be empty, is that of the sites, for days in a query that names none.

namespace edgelog::streams {

// `argv[0]` is "chain". Exit codes: 0; 1 if the rows differ; 2 for a wrong file.
int chain_command(int argc, const char* const* argv);

}  // namespace edgelog::streams
