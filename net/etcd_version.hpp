#pragma once

#include <string_view>

namespace graftd::net {

// The etcd server version that a node reports as the API it implements. kubeadm, kube-apiserver and
// client libraries choose features by it, and accept only numbers separated by dots.
constexpr std::string_view etcd_server_version = "3.6.0";
// The etcd cluster version that a node reports to etcd clients; always the same as its server
// version.
constexpr std::string_view etcd_cluster_version = "3.6.0";

}  // namespace graftd::net
