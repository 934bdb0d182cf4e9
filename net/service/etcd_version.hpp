#pragma once

#include <string_view>

namespace graftd::net {

// The etcd server version that a node reports as the API it implements. kubeadm, kube-apiserver and
// client libraries choose features by it, and accept only numbers separated by dots.
constexpr std::string_view etcd_server_version = "3.7.1";
// The cluster and storage version that a node reports: as in etcd, the server version with the
// patch number 0. Backups record no version, so that older releases of etcd can restore them.
constexpr std::string_view etcd_cluster_version = "3.7.0";

}  // namespace graftd::net
