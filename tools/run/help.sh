# Part of ./run: what --help prints.

usage() {
  case "${1:-}" in
    build) cat <<'T'
./run build [PRESET] [TARGET...]   builds the programs, or the targets, into build/PRESET
  PRESET: release (default; optimised), quick (clang, unoptimised; what demo and test use), package (-O2 and LTO, for
  installations), sim (with line numbers, for a debugger), dev (ASan, UBSan), tsan, clang, fuzz
  TARGET: programs, all (with the tests), benchmarks, or one program or test
  ./run build
  ./run build quick test_common_record
T
    ;;
    test) cat <<'T'
./run test [TEST ARGS... | --gate [PART [PATTERN]] | --full [SHARD...]]   builds and runs tests; the last line is "N passed, N failed, N skipped"
  Without arguments: the unit tests, a few seeds of each simulator, and one real path through each program, with killed
  processes and a real Kafka client. The programs are unoptimised; a TEST with CI=true gets optimised ones.
  TEST     a folder of C++ tests with flags of GoogleTest; another folder or a NAME_test.py with arguments of pytest;
           or a scenario program, such as tests/connect/run.py, with its own arguments
  --gate   the tests that a release must pass, as root. PART is short, seeds, sanitized, long or upgrade; each continues
           where it was stopped. After a change, PATTERN names the passed tests that must run again.
           Without PART, it checks that every part has passed with today's sources
  --full   adds ./run check and every shard of the long tests, which takes many hours; or runs only the named shards
  --shards lists their names
  ./run test
  ./run test tests/unit/common/record --gtest_filter='Batch*'
  ./run test tests/restore/backup_test.py -k report
  ./run test --full lake
  ./run test --gate short
  ./run test --gate short '^(cli|lint)'
  ./run test --gate
  CI=true ./run test        warnings are errors, and a skipped test fails unless tests/skips.toml lists its reason
T
    ;;
    check) cat <<'T'
./run check   what CI runs after ./run test, on the same programs: the other tests with real processes and clients, lint,
  the simulators' seeds that once failed, and decoders under ASan and UBSan
  ./run check
T
    ;;
    demo) cat <<'T'
./run demo [--base-port N] [--data DIR] [--keep]   events of a building from device to consumer, while processes are killed
  Three brokers form the log; the one that leads a topic is killed, and a gateway, and an agent.
  The first run compiles for some minutes before its first event; later runs take less than 3 minutes in all.
  On a terminal, the console stays open after the account, until Enter or for five minutes.
  Exit code 0 only if no event was lost or duplicated. Leaves nothing behind.
  --base-port N    first port (default: 9092, or the next thousand at which all ports are free)
  --data DIR       replay recorded files instead of simulated devices
  --keep           keep running until Ctrl-C
  --brokers HOST:PORT,...   use a log that is already running; it is not killed
  --seconds N      how long the devices send (75)
  ./run demo
  ./run demo --data recordings/nordwijk
T
    ;;
    up) cat <<'T'
./run up [--quick] [--nodes 3] [--secure] [--base-port 9092] [--data DIR]   starts Mosquitto, broker, gateway and console on loopback
  Prints the endpoints as one line of JSON on stdout when all are ready. Ctrl-C or SIGTERM stops everything.
  --quick          use the demo's unoptimised programs instead of building optimised ones
  --nodes 3        three brokers that form a cluster, on consecutive ports; one that is killed is restarted after 5 s
  --secure         TLS, logins and ACLs at the brokers, and logins in the console; it names the passwords' files
  --lake [TOPIC,...]   keep climate, energy and water, or these topics, for ten years; charts and queries read them
  --base-port N    Kafka's port; MQTT is +100, the admin pages +200 (broker) and +300 (gateway), the console +800
  --data DIR       keep data here and continue with it; without it, a temporary directory that is removed
  --brokers HOST:PORT,...   use a log that is already running instead of our broker
  --agents ID,...  agents to add, each with a password (site-1,site-2,site-3); the JSON line names the files
  --sites ID,...   start these agents too, each with a Mosquitto; devices connect to the ports that the JSON line names
  --mapping NAME   how these agents read what devices publish (json)
  --topics NAME:PARTITIONS,...   restrict what agents may write (default: every topic, created when needed)
  --pipeline FOLDER   apply this pipeline's folder; examples/pipeline is one
  --connections DIR   with --pipeline: a NAME.toml for each connection that is not to be SQLite
  --zone ZONE      with --secure or --pipeline: the time zone of sites that have none (this machine's)
  --alerts FILE    settings of edgelog watch, whose [[notify]] tables say where alerts go
  --bin DIR        run these programs instead of building any
  --gateways N     how many gateways share the work (1)
  --workers HOST:PORT,...   each edgelog-connect and edgelog-streams that the console shall show
  ./run up
  ./run up --nodes 3 --secure
  ./run up --quick --secure --sites home
  ./run up --sites house-1 --mapping my-devices.toml
  ./run up --base-port 10092 --data /var/tmp/edgelog
T
    ;;
    sim) cat <<'T'
./run sim [KIND ARGS... | --new-seeds | --mutants [NAME...]]   runs the simulators' fixed seeds, or one simulator with ARGS
  KIND: edge, broker, cluster, transactions, tiered, groups, restore, operator, refill, commands; or history, which plays an
  operator's random acts on the real programs (tests/history/README.md)
  ./run sim
  ./run sim edge --seed 42 --trace
  ./run sim broker --seeds 1..1000 --jobs 2
  ./run sim --new-seeds                five minutes of random seeds for each simulator, as in the gate
  ./run sim refill --new-seeds --seconds 60
  ./run sim history --seeds 1..200 --jobs 2 [--bin DIR]
  ./run sim --mutants                  deliberately wrong variants: each must be caught
  ./run sim --mutants --kind broker
T
    ;;
    e2e) cat <<'T'
./run e2e [ARGS...]   recorded buildings through real processes that are killed; compares topics and files row by row
  ./run e2e
  ./run e2e --help      the scenarios
  ./run e2e house door
  ./run e2e cluster     three brokers that are killed, stopped and cut off from each other
  ./run e2e restore     backup, more events and restore, on one broker and on four
  ./run e2e tiered      history in a bucket that fails, brokers that are replaced, and restores from the bucket
  ./run e2e lake        the recorded house into a lake; DuckDB, PyIceberg and, with --full, Spark read it
  ./run e2e bacnet      2,000 points of BACnet devices, in network namespaces; a device dies and the agent is killed
  ./run e2e hubs        the real Zigbee2MQTT, Home Assistant, Z-Wave JS UI and Node-RED with simulated radios; needs micromamba
  ./run e2e fleet       twenty sites run from the server: a bad bundle, a good one, an alert and a smoke alarm
  ./run e2e upgrade     twenty sites upgraded from the server: good, crashing, hanging and forged versions, and kills
  ./run e2e commands    a service turns thermostats down, also while their site is offline and after a restore
  ./run e2e servers     three whole servers under ten sites; each is killed, frozen and cut off
T
    ;;
    bench) cat <<'T'
./run bench [edge|broker|cluster|gateway] [ARGS...]   measures throughput, memory, bytes on disk and network, latency, start time
  ./run bench path      from devices to a consumer, secured, beside a Mosquitto bridge and NATS
  ./run bench edge
  ./run bench broker
  ./run bench cluster   three brokers beside those of Apache Kafka and NATS
  ./run bench gateway   thousands of sites at one gateway, and one far away
  ./run bench streams   SQL queries beside Kafka Streams
  ./run bench link      what one site costs on its link and its disk, beside two peers
  ./run bench day       what a day in a building writes to an SD card, beside two peers
  ./run bench tiered    cold reads from a bucket, and what tiering costs producers
  ./run bench lake      the lake beside Kafka Connect with the sink of Iceberg
  ./run bench commands  from a producer to a device, on loopback, over 2G and at 10,000 sites
  ./run bench stalls    whether deletions and cold reads delay other topics
  ./run bench --help    its parts
T
    ;;
    package) cat <<'T'
./run package [--debian 12|13] [--arch arm64] [--preset PRESET | --bin DIR]   builds Debian packages into build/packages
  --debian N       for that release of Debian (default: this machine's)
  --arch arm64     only the agent, cross-compiled
  --preset PRESET  package (default: -O2, LTO, hardened), or release, which reuses what ./run up compiled
  --bin DIR        package these programs instead of building any
  Another release or architecture is built in a chroot under build/chroots, which needs root. Prints the packages' folder.
  ./run package
  ./run package --debian 13 --arch arm64

./run package --portable [--arch PROCESSOR] [--test | --bin DIR]   builds the agent's archives, which run on any Linux
  --arch PROCESSOR  only amd64, arm64 or armhf, which is ARMv7
  --test            run the agent's unit tests instead; those for another processor run under QEMU
  --build-tests     only compile those tests
  --bin DIR         pack this agent with this machine's libraries instead of building any
  They are built in a chroot of Debian 13 under build/chroots, which needs root. Prints the archives' folder.
  ./run package --portable
  ./run package --portable --arch armhf --test
T
    ;;
    release) cat <<'T'
./run release [STEP...]   builds and tries the packages for Debian 12 and 13, the agent for arm64, its archives and the image;
  then makes checksums and a signed apt repository. Prints the folder. It publishes nothing.
  Needs root, a Docker engine with Compose, a checkout without changes, and a secret key of gpg in EDGELOG_SIGNING_KEY.
  A second call continues where the first one stopped.
  STEP   runs only that step, also again: packages-12, try-packages-12, packages-13, try-packages-13,
         archives, try-archives, image, try-image
  sudo EDGELOG_SIGNING_KEY=releases@example.org ./run release
  sudo EDGELOG_SIGNING_KEY=releases@example.org ./run release try-image
T
    ;;
    lint) cat <<'T'
./run lint   checks the rules of docs/internals/style.md that a tool can check, and runs clang-tidy, ruff, mypy and Biome on new files
  The slow checks take only what has changed since the commit in tools/changes.py; EDGELOG_LINT=all takes everything.
  ./run lint
T
    ;;
    fmt) cat <<'T'
./run fmt   formats the C++ files, the newer Python files, and the console's JavaScript
  ./run fmt
T
    ;;
    *) cat <<'T'
edgelog: an IoT edge-to-cloud event pipeline.

  ./run demo    see events flow while processes are killed
  ./run up      start Mosquitto, broker and gateway on this machine
  ./run build   build the programs
  ./run package build Debian packages, or the agent's archives for any Linux
  ./run release build and try everything that a release publishes
  ./run test    build and run the first tests, or any one test
  ./run check   what CI adds: all tests with real processes, lint, sanitizers
  ./run e2e     recorded buildings through real processes that are killed
  ./run sim     the deterministic simulators
  ./run bench   benchmarks
  ./run lint    check style
  ./run fmt     format C++, Python and JavaScript

  ./run COMMAND --help explains a command. Missing packages are installed from Debian 12 or 13, with root or sudo without a
  password; otherwise the command prints the apt line and exits with code 3. No package is ever removed.
  A missing GCC 16, CMake 4.4 or Python for the tests comes from conda-forge, if micromamba is on the PATH.
  Wrong arguments: exit code 2.
  EDGELOG_JOBS=N: number of parallel jobs (default: one for each core, and at most one for each 1.5 GiB of available memory).
T
    ;;
  esac
}
