// edgelog-enrol: gives sites their certificates, and takes them away.
#include "enrol/commands/commands.h"

int main(int argc, char** argv) { return edgelog::enrol::run_command_line(argc, argv); }
