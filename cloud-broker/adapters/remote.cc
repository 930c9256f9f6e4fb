#include "cloud-broker/adapters/remote.h"

#include "cloud-broker/server/tiering/tier_service.h"
#include "cloud-broker/tier/drivers/environment.h"

namespace edgelog::broker {

tier::Settings RemoteConfig::tier_settings() const {
  tier::Settings made;
  made.upload_interval = upload_interval;
  if (scrub_every > Duration{})
    made.scrub_period = scrub_every;
  else
    made.scrub_bytes_per_second = 0;
  made.keep_deleted = keep_deleted;
  made.tier_new_topics = tier_new_topics;
  made.cache_bytes = static_cast<std::uint64_t>(cache_bytes.value());
  made.copy_bytes_per_second = static_cast<std::uint64_t>(copy_bytes_per_second.value());
  return made;
}

Result<std::shared_ptr<bucket::Bucket>> RemoteConfig::open() const {
  if (upload_interval < seconds(1)) return Error{Code::invalid, "remote.upload_interval: it must be at least 1s"};
  if (scrub_every > Duration{} && scrub_every < seconds(3600))
    return Error{Code::invalid, "remote.scrub_every: it must be at least 1h, or 0s for no scrub"};
  if (bucket.url.empty()) return std::shared_ptr<bucket::Bucket>();
  auto opened = bucket::open(bucket);
  if (!opened) return Error{Code::invalid, "remote: " + opened.error().what};
  return opened;
}

void describe_remote(config::Settings& settings, RemoteConfig& config) {
  settings.add("remote.url", config.bucket.url,
               "where tiered topics keep their history, the same on all brokers: \"s3://BUCKET/PREFIX\", or a folder "
               "that they share",
               "empty: no topic can be tiered");
  settings.add("remote.endpoint", config.bucket.endpoint,
               "address of the S3 server, such as \"https://s3.example:9000\"",
               "empty: Amazon's address for the region");
  settings.add("remote.region", config.bucket.region, "region of the bucket", "what most other servers expect");
  settings.add("remote.credentials_file", config.bucket.credentials_file,
               "file with the keys for S3; it is read again when it changes", "needed for S3");
  settings.add("remote.credentials_command", config.bucket.credentials_command,
               "instead of that file, a command that prints keys as AWS's credential_process does",
               "empty: the file has the keys");
  settings.add("remote.scrub_every", config.scrub_every,
               "time in which all history is downloaded once to find damage; 0s: never",
               "a store that bills downloads makes a longer time cheaper");
  settings.add("remote.ca_file", config.bucket.ca_file, "the CAs that sign the S3 server's certificate (PEM)",
               "empty: those of the system");
  settings.add("remote.tier_new_topics", config.tier_new_topics,
               "tier each new topic, unless it is compacted or sets remote.storage.enable; the same on all brokers",
               "an upgrade uploads nothing new; setup turns it on for a new installation with a bucket");
  settings.add("remote.upload_interval", config.upload_interval,
               "longest time for which a record of a tiered topic is only on the brokers' disks",
               "a quiet partition then costs about 13,000 PUT requests a month");
  settings
      .add("remote.keep_deleted", config.keep_deleted,
           "time for which the bucket keeps a deleted topic, and other history that was set aside; never beyond its "
           "retention",
           "a mistake on Friday can be undone on Monday")
      .range = {0, seconds(3650LL * 86'400).value()};
  settings
      .add("remote.cache_bytes", config.cache_bytes, "memory for what consumers read from the bucket",
           "about thirty partitions can be read at once without waiting for each other")
      .range = {4 << 20, 1LL << 40};
  settings
      .add("remote.copy_bytes_per_second", config.copy_bytes_per_second,
           "average rate of this broker's uploads; 0: unlimited", "uploads must keep up with producers")
      .range = {0, 1LL << 40};
}

void list_tier_metrics(MetricList& list, Shard& shard) {
  const tier::Metrics& m = shard.tier().metrics();
  const std::string name = "edgelog_broker_tier_";
  list.add(name + "requests_total", "requests to the bucket", m.requests);
  list.add(name + "failed_requests_total", "requests to the bucket that failed", m.failed_requests);
  list.add(name + "failing", "1 while the latest request to the bucket has failed", m.failing);
  list.add(name + "uploaded_bytes_total", "bytes stored in the bucket", m.uploaded_bytes);
  list.add(name + "downloaded_bytes_total", "bytes read from the bucket", m.downloaded_bytes);
  list.add(name + "uploads_total", "manifests of this broker that were committed", m.uploads);
  list.add(name + "deleted_objects_total", "objects deleted since nothing names them", m.deleted_objects);
  list.add(name + "scrubbed_bytes_total", "bytes of objects that were read to check them", m.scrubbed_bytes);
  list.add(name + "repairs_total", "damaged objects that were uploaded again", m.repairs);
  list.add(name + "damaged_objects", "objects that are known to be damaged or missing", m.damaged_objects);
  list.add(name + "bytes", "bytes of batches in the bucket, of partitions led here", m.tiered_bytes);
  list.add(name + "stored_bytes", "what those batches take in the bucket, compressed", m.stored_bytes);
  list.add(name + "pending_bytes", "bytes that are not uploaded yet, of partitions led here", m.pending_bytes);
  list.add(name + "pending_seconds", "age of the oldest record that waits for its upload", m.pending_seconds);
  list.add(name + "cache_bytes", "memory that holds blocks, footers and manifests", m.cache_bytes);
}

}  // namespace edgelog::broker
