#pragma once
// The tables `receipts`, `identities`, `births` and `notes`. Each is created with its first row, and older versions
// ignore them, so the log's format is unchanged. They hold no events: a row with a wrong checksum is skipped, and the
// log stays in use.
#include "edge-agent/adapters/log/log_store.h"
#include "edge-agent/core/effects.h"

namespace edgelog::agent {

// Within the caller's transaction.
Status write_receipts(Database& database, const PutReceipts& op);
Status write_birth(Database& database, const BirthRow& row);
Status write_notes(Database& database, const NotesRow& row);

Status read_input_tables(Database& database, Persisted& out);

}  // namespace edgelog::agent
