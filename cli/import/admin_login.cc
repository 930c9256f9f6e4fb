#include "cli/import/admin_login.h"

#include "cli/import/undo_rights.h"
#include "ops/kafka/roles.h"

namespace edgelog::ops::importing {

Result<bool> sees_all_topics(Cluster& cluster) {
  const auto& login = cluster.options().security.login;
  if (!login) return true;
  const auto is_controlled = TAKE(has_access_control(cluster));
  if (!is_controlled) return true;
  const auto user = read_user(cluster, login->user);
  if (!user && user.error().code == Code::timeout) return user.error();
  return user && (user->rights.empty() || is_administrator(user->rights));  // A superuser has no ACLs.
}

}  // namespace edgelog::ops::importing
