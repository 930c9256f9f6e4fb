edgelog_library(common/lake/requests HOT DEPENDS common_json common_sasl PkgConfig::UTF8PROC)
edgelog_library(common/lake/rows HOT DEPENDS common_lake_requests PkgConfig::UTF8PROC)
edgelog_library(common/lake/parquet HOT DEPENDS common_lake_rows PkgConfig::ZSTD)
edgelog_library(common/lake/iceberg DEPENDS common_lake_parquet common_bucket)
