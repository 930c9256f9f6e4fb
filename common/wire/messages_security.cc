// Where the codecs of these messages are compiled, once.
#include "common/wire/alter_user_scram_credentials.h"
#include "common/wire/create_acls.h"
#include "common/wire/delete_acls.h"
#include "common/wire/describe_user_scram_credentials.h"

namespace edgelog::wire {

template bool decode(Bytes, Version, CreateAclsRequest&);
template void encode(const CreateAclsRequest&, Version, Buffer&);
template bool decode(Bytes, Version, CreateAclsResponse&);
template void encode(const CreateAclsResponse&, Version, Buffer&);
template bool decode(Bytes, Version, DeleteAclsRequest&);
template void encode(const DeleteAclsRequest&, Version, Buffer&);
template bool decode(Bytes, Version, DeleteAclsResponse&);
template void encode(const DeleteAclsResponse&, Version, Buffer&);
template bool decode(Bytes, Version, DescribeUserScramCredentialsRequest&);
template void encode(const DescribeUserScramCredentialsRequest&, Version, Buffer&);
template bool decode(Bytes, Version, DescribeUserScramCredentialsResponse&);
template void encode(const DescribeUserScramCredentialsResponse&, Version, Buffer&);
template bool decode(Bytes, Version, AlterUserScramCredentialsRequest&);
template void encode(const AlterUserScramCredentialsRequest&, Version, Buffer&);
template bool decode(Bytes, Version, AlterUserScramCredentialsResponse&);
template void encode(const AlterUserScramCredentialsResponse&, Version, Buffer&);

}  // namespace edgelog::wire
