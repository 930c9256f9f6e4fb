// Compiles the codecs of the transaction messages, once.
#include "common/wire/add_offsets_to_txn.h"
#include "common/wire/add_partitions_to_txn.h"
#include "common/wire/describe_producers.h"
#include "common/wire/describe_transactions.h"
#include "common/wire/end_txn.h"
#include "common/wire/list_transactions.h"
#include "common/wire/txn_offset_commit.h"
#include "common/wire/write_txn_markers.h"

namespace edgelog::wire {

template bool decode(Bytes, Version, AddPartitionsToTxnRequest&);
template void encode(const AddPartitionsToTxnRequest&, Version, Buffer&);
template bool decode(Bytes, Version, AddPartitionsToTxnResponse&);
template void encode(const AddPartitionsToTxnResponse&, Version, Buffer&);

template bool decode(Bytes, Version, AddOffsetsToTxnRequest&);
template void encode(const AddOffsetsToTxnRequest&, Version, Buffer&);
template bool decode(Bytes, Version, AddOffsetsToTxnResponse&);
template void encode(const AddOffsetsToTxnResponse&, Version, Buffer&);

template bool decode(Bytes, Version, EndTxnRequest&);
template void encode(const EndTxnRequest&, Version, Buffer&);
template bool decode(Bytes, Version, EndTxnResponse&);
template void encode(const EndTxnResponse&, Version, Buffer&);

template bool decode(Bytes, Version, WriteTxnMarkersRequest&);
template void encode(const WriteTxnMarkersRequest&, Version, Buffer&);
template bool decode(Bytes, Version, WriteTxnMarkersResponse&);
template void encode(const WriteTxnMarkersResponse&, Version, Buffer&);

template bool decode(Bytes, Version, TxnOffsetCommitRequest&);
template void encode(const TxnOffsetCommitRequest&, Version, Buffer&);
template bool decode(Bytes, Version, TxnOffsetCommitResponse&);
template void encode(const TxnOffsetCommitResponse&, Version, Buffer&);

template bool decode(Bytes, Version, DescribeProducersRequest&);
template void encode(const DescribeProducersRequest&, Version, Buffer&);
template bool decode(Bytes, Version, DescribeProducersResponse&);
template void encode(const DescribeProducersResponse&, Version, Buffer&);

template bool decode(Bytes, Version, DescribeTransactionsRequest&);
template void encode(const DescribeTransactionsRequest&, Version, Buffer&);
template bool decode(Bytes, Version, DescribeTransactionsResponse&);
template void encode(const DescribeTransactionsResponse&, Version, Buffer&);

template bool decode(Bytes, Version, ListTransactionsRequest&);
template void encode(const ListTransactionsRequest&, Version, Buffer&);
template bool decode(Bytes, Version, ListTransactionsResponse&);
template void encode(const ListTransactionsResponse&, Version, Buffer&);

}  // namespace edgelog::wire
