#pragma once
// Parquet's encodings of integers. The source is https://parquet.apache.org/docs/file-format/data-pages/encodings/.
// A decoder fills all of `values`, or spoils the cursor.
#include <span>
#include <string>

#include "lake/parquet/bytes.h"

namespace edgelog::lake {

// `width` bits of each value, lowest first. The last byte is filled with zeros.
void put_packed(std::string& out, std::span<const std::int64_t> values, unsigned width);
void take_packed(Cursor& from, std::span<std::int64_t> values, unsigned width);

// RLE: runs of one value, and packed groups of eight between them. `width` is at most 32.
void put_runs(std::string& out, std::span<const std::int64_t> values, unsigned width);
void take_runs(Cursor& from, std::span<std::int64_t> values, unsigned width);
// The same for indexes, in whose place it gives their entries.
void take_indexed_runs(Cursor& from, std::span<std::int64_t> values, unsigned width,
                       std::span<const std::int64_t> entries);

// DELTA_BINARY_PACKED, for at least one value.
void put_deltas(std::string& out, std::span<const std::int64_t> values);
void take_deltas(Cursor& from, std::span<std::int64_t> values);

}  // namespace edgelog::lake
