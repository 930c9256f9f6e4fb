#pragma once
// Tries a bucket as its users will, with one small object below "probe/" that it removes again.
#include "common/bucket/bucket.h"

namespace edgelog::bucket {

struct Abilities {
  bool honours_if_absent = false;  // Garage and rclone overwrite instead.
  bool honours_if_match = false;
};

// Puts, reads, lists and removes. It fails with the first step that the store refuses or answers wrongly.
Answer<Abilities> probe(Bucket& bucket, const Limits& limits = {});

// As probe(), and Kind::refused with a remedy for a store that ignores a condition.
Answer<Ok> require_conditional_writes(Bucket& bucket, const Limits& limits = {});

}  // namespace edgelog::bucket
