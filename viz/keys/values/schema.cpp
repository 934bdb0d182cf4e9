#include "viz/keys/values/schema.hpp"

#include <fmt/format.h>

#include <array>
#include <map>
#include <utility>

namespace graftd::viz::values {
namespace {

// Each field is " NUMBER=name" or " NUMBER=name:Type". Kubernetes never changes the numbers of a
// stable API. The field 1 of every kind is its ObjectMeta.
constexpr auto rows = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"ObjectMeta",
     " 1=name 2=generateName 3=namespace 5=uid 7=generation 8=creationTimestamp:Time"
     " 9=deletionTimestamp:Time 10=deletionGracePeriodSeconds 11=labels:Map 12=annotations:Map"
     " 13=ownerReferences:OwnerReference 14=finalizers 17=managedFields"},
    {"OwnerReference",
     " 1=kind 3=name 4=uid 5=apiVersion 6=controller:bool 7=blockOwnerDeletion:bool"},
    {"LabelSelector", " 1=matchLabels:Map 2=matchExpressions:Requirement"},
    {"Requirement", " 1=key 2=operator 3=values"},
    {"Condition",
     " 1=type 2=status 4=reason 5=message 6=lastUpdateTime:Time 7=lastTransitionTime:Time"},

    {"Deployment", " 2=spec:DeploymentSpec 3=status:DeploymentStatus"},
    {"DeploymentSpec",
     " 1=replicas 2=selector:LabelSelector 3=template:PodTemplateSpec 4=strategy:Strategy"
     " 5=minReadySeconds 6=revisionHistoryLimit 7=paused:bool 9=progressDeadlineSeconds"},
    {"Strategy", " 1=type 2=rollingUpdate:RollingUpdate"},
    {"RollingUpdate", " 1=maxUnavailable:IntOrString 2=maxSurge:IntOrString"},
    {"DeploymentStatus",
     " 1=observedGeneration 2=replicas 3=updatedReplicas 4=availableReplicas"
     " 5=unavailableReplicas 6=conditions:Condition 7=readyReplicas"},
    {"ReplicaSet", " 2=spec:ReplicaSetSpec 3=status:ReplicaSetStatus"},
    {"ReplicaSetSpec",
     " 1=replicas 2=selector:LabelSelector 3=template:PodTemplateSpec 4=minReadySeconds"},
    {"ReplicaSetStatus",
     " 1=replicas 2=fullyLabeledReplicas 3=observedGeneration 4=readyReplicas"
     " 5=availableReplicas"},
    {"StatefulSet", " 2=spec:StatefulSetSpec 3=status"},
    {"StatefulSetSpec",
     " 1=replicas 2=selector:LabelSelector 3=template:PodTemplateSpec 4=volumeClaimTemplates"
     " 5=serviceName 6=podManagementPolicy 7=updateStrategy 8=revisionHistoryLimit"
     " 9=minReadySeconds"},
    {"DaemonSet", " 2=spec:DaemonSetSpec 3=status"},
    {"DaemonSetSpec",
     " 1=selector:LabelSelector 2=template:PodTemplateSpec 3=updateStrategy:Strategy"
     " 4=minReadySeconds 6=revisionHistoryLimit"},
    {"Job", " 2=spec:JobSpec 3=status"},
    {"JobSpec",
     " 1=parallelism 2=completions 3=activeDeadlineSeconds 4=selector:LabelSelector"
     " 6=template:PodTemplateSpec 7=backoffLimit 8=ttlSecondsAfterFinished 10=suspend:bool"},
    {"CronJob", " 2=spec:CronJobSpec 3=status"},
    {"CronJobSpec",
     " 1=schedule 2=startingDeadlineSeconds 3=concurrencyPolicy 4=suspend:bool"
     " 5=jobTemplate:JobTemplateSpec 6=successfulJobsHistoryLimit 7=failedJobsHistoryLimit"
     " 8=timeZone"},
    {"JobTemplateSpec", " 1=metadata:ObjectMeta 2=spec:JobSpec"},

    {"Pod", " 2=spec:PodSpec 3=status:PodStatus"},
    {"PodTemplateSpec", " 1=metadata:ObjectMeta 2=spec:PodSpec"},
    {"PodSpec",
     " 1=volumes 2=containers:Container 3=restartPolicy 4=terminationGracePeriodSeconds"
     " 6=dnsPolicy 7=nodeSelector:Map 8=serviceAccountName 10=nodeName 11=hostNetwork:bool"
     " 14=securityContext 15=imagePullSecrets 18=affinity 19=schedulerName"
     " 20=initContainers:Container 22=tolerations:Toleration 24=priorityClassName"},
    {"Container",
     " 1=name 2=image 3=command 4=args 5=workingDir 6=ports:ContainerPort 7=env:EnvVar"
     " 8=resources:Resources 9=volumeMounts:VolumeMount 10=livenessProbe:Probe"
     " 11=readinessProbe:Probe 13=terminationMessagePath 14=imagePullPolicy 15=securityContext"
     " 19=envFrom 20=terminationMessagePolicy 22=startupProbe:Probe"},
    {"ContainerPort", " 1=name 2=hostPort 3=containerPort 4=protocol"},
    {"EnvVar", " 1=name 2=value 3=valueFrom"},
    {"Resources", " 1=limits:QuantityMap 2=requests:QuantityMap"},
    {"VolumeMount", " 1=name 2=readOnly:bool 3=mountPath 4=subPath"},
    {"Probe",
     " 1=handler 2=initialDelaySeconds 3=timeoutSeconds 4=periodSeconds 5=successThreshold"
     " 6=failureThreshold"},
    {"Toleration", " 1=key 2=operator 3=value 4=effect 5=tolerationSeconds"},
    {"PodStatus", " 1=phase 2=conditions 3=message 4=reason 5=hostIP 6=podIP 7=startTime:Time"},

    {"Service", " 2=spec:ServiceSpec 3=status"},
    {"ServiceSpec",
     " 1=ports:ServicePort 2=selector:Map 3=clusterIP 4=type 5=externalIPs 7=sessionAffinity"
     " 10=externalName 11=externalTrafficPolicy 18=clusterIPs 19=ipFamilies"},
    {"ServicePort", " 1=name 2=protocol 3=port 4=targetPort:IntOrString 5=nodePort"},
    {"Ingress", " 2=spec:IngressSpec 3=status"},
    {"IngressSpec",
     " 1=defaultBackend:IngressBackend 2=tls:IngressTLS 3=rules:IngressRule 4=ingressClassName"},
    {"IngressTLS", " 1=hosts 2=secretName"},
    {"IngressRule", " 1=host 2=rule:IngressRuleValue"},
    {"IngressRuleValue", " 1=http:IngressPaths"},
    {"IngressPaths", " 1=paths:IngressPath"},
    {"IngressPath", " 1=path 2=backend:IngressBackend 3=pathType"},
    {"IngressBackend", " 4=service:IngressService"},
    {"IngressService", " 1=name 2=port:IngressPort"},
    {"IngressPort", " 1=name 2=number"},

    {"ConfigMap", " 2=data:Map 3=binaryData:Map 4=immutable:bool"},
    {"Secret", " 2=data:Map 3=type 5=immutable:bool"},
    {"PersistentVolumeClaim", " 2=spec:ClaimSpec 3=status"},
    {"ClaimSpec",
     " 1=accessModes 2=resources:Resources 3=volumeName 5=storageClassName 6=volumeMode"},
    {"Namespace", " 2=spec:NamespaceSpec 3=status:NamespaceStatus"},
    {"NamespaceSpec", " 1=finalizers"},
    {"NamespaceStatus", " 1=phase 2=conditions"},
    {"Node", " 2=spec:NodeSpec 3=status"},
    {"NodeSpec", " 1=podCIDR 3=providerID 4=unschedulable:bool 5=taints:Taint"},
    {"Taint", " 1=key 2=value 3=effect 4=timeAdded:Time"},
    {"Lease", " 2=spec:LeaseSpec"},
    {"LeaseSpec",
     " 1=holderIdentity 2=leaseDurationSeconds 3=acquireTime:Time 4=renewTime:Time"
     " 5=leaseTransitions"},

    {"Role", " 2=rules:PolicyRule"},
    {"ClusterRole", " 2=rules:PolicyRule"},
    {"PolicyRule", " 1=verbs 2=apiGroups 3=resources 4=resourceNames 5=nonResourceURLs"},
    {"RoleBinding", " 2=subjects:Subject 3=roleRef:RoleRef"},
    {"ClusterRoleBinding", " 2=subjects:Subject 3=roleRef:RoleRef"},
    {"Subject", " 1=kind 2=apiGroup 3=name 4=namespace"},
    {"RoleRef", " 1=apiGroup 2=kind 3=name"},
});

// Any other type in `rows` is the name of a message.
constexpr auto built_in_types = std::to_array<std::pair<std::string_view, FieldType>>({
    {"bool", FieldType::boolean},
    {"Time", FieldType::time},
    {"IntOrString", FieldType::int_or_string},
    {"Map", FieldType::string_map},
    {"QuantityMap", FieldType::quantity_map},
});

// Parses "name" or "name:Type".
FieldSchema parse_field_schema(std::string_view text) {
  const std::size_t colon = text.find(':');
  if (colon == std::string_view::npos) {
    return {text};
  }
  const std::string_view name = text.substr(0, colon);
  const std::string_view type_name = text.substr(colon + 1);
  for (const auto& [built_in_name, type] : built_in_types) {
    if (type_name == built_in_name) {
      return {name, type};
    }
  }
  return {name, FieldType::message, type_name};
}

}  // namespace

FieldSchema find_field(std::string_view message, int number) {
  static const std::map messages(rows.begin(), rows.end());
  const auto row = messages.find(message);
  const std::string label = fmt::format(" {}=", number);
  const std::size_t position =
      row == messages.end() ? std::string_view::npos : row->second.find(label);
  if (position == std::string_view::npos) {
    return {};
  }
  const std::string_view rest = row->second.substr(position + label.size());
  return parse_field_schema(rest.substr(0, rest.find(' ')));
}

}  // namespace graftd::viz::values
