#pragma once
// Plans and makes the changes of logins, for `edgelog user` and `edgelog apply`. Nothing here asks a question.
#include "cli/pipeline/login_request.h"

namespace edgelog::ops::cli {

// It changes nothing. The cluster knows all topics.
Result<applying::LoginEffects> plan_login(Cluster& cluster, applying::LoginRequest request);
// Enabling the audit trail changes rights, so `effects` is then planned again. An empty password stays as it is.
Status carry_out_login(Cluster& cluster, applying::LoginEffects& effects, const std::string& password);
// Returns once every broker that answers has the change.
Status await_login(Cluster& cluster, const applying::LoginEffects& effects);
// "Created user analyst: 3 rights added, 0 removed"
std::string outcome_text(const applying::LoginEffects& effects);

Status remove_login(Cluster& cluster, const std::string& name, const User& user);

Rights rights_without(Rights rights, const Rights& others);
// Empty unless they are a viewer's.
std::string scope_text(const Rights& rights);

}  // namespace edgelog::ops::cli
