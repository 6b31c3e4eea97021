#!/usr/bin/env bash
# Gives the chart in dist/ to a real kube-apiserver, which runs no pods: it must accept every object
# strictly, under the "restricted" Pod Security Standard. Also checks that mistakes in values are refused.
set -euo pipefail
cd "$(dirname "$0")/../.."
charts=(dist/dunlin-*.tgz)
chart=${charts[0]}
# The ports are fixed, so each run takes a loopback address from its process id, which is below 2^22.
host=127.$((128 + ($$ >> 16))).$((($$ >> 8) & 255)).$(($$ & 255))

work=$(mktemp -d)
trap 'jobs -p | xargs -r kill -9; wait 2>/dev/null; rm -rf "$work"' EXIT
fail() {
  echo "FAILED: $*" >&2
  exit 1
}

# refused TEXT COMMAND... must fail with that text.
refused() {
  local out
  if out=$("${@:2}" 2>&1); then
    fail "accepted: ${*:2}"
  fi
  [[ $out == *"$1"* ]] || fail "${*:2} does not say '$1': $out"
}

start_apiserver() {
  etcd --data-dir "$work/etcd" --listen-client-urls "http://$host:23790" --advertise-client-urls "http://$host:23790" \
    --listen-peer-urls "http://$host:23800" &>"$work/etcd.log" &
  local token
  token=$(openssl rand -hex 16)
  echo "$token,admin,admin,system:masters" >"$work/tokens"
  openssl genrsa -out "$work/key" 2048 2>/dev/null
  kube-apiserver --etcd-servers "http://$host:23790" --bind-address $host --advertise-address $host --secure-port 16443 \
    --cert-dir "$work" --token-auth-file "$work/tokens" --authorization-mode RBAC --endpoint-reconciler-type none \
    --service-cluster-ip-range 10.96.0.0/24 --service-account-issuer dunlin \
    --service-account-key-file "$work/key" --service-account-signing-key-file "$work/key" &>"$work/apiserver.log" &
  cat >"$KUBECONFIG" <<END
{apiVersion: v1, kind: Config, current-context: test,
 clusters: [{name: test, cluster: {server: "https://$host:16443", certificate-authority: "$work/apiserver.crt"}}],
 users: [{name: test, user: {token: "$token"}}],
 contexts: [{name: test, context: {cluster: test, user: test, namespace: harbour}}]}
END
  chmod 600 "$KUBECONFIG"
  for _ in {1..180}; do
    kubectl get --raw /readyz &>/dev/null && return
    sleep 1
  done
  fail "kube-apiserver did not start: $(tail "$work/apiserver.log")"
}

# The real definitions of ServiceMonitor and PrometheusRule.
operator=$(go mod download -json github.com/prometheus-operator/prometheus-operator@v0.85.0 | sed -n 's/.*"Dir": "\(.*\)",/\1/p') ||
  fail "the Prometheus Operator's module could not be downloaded: check GOPROXY"
export KUBECONFIG=$work/kubeconfig KUBECACHEDIR=$work/cache HELM_CACHE_HOME=$work/helm

image=image.repository=registry.example/dunlin
render() { helm template "${release:-dunlin}" "$chart" --namespace harbour --set $image "$@"; }
refused "No Dunlin image is published" helm template dunlin "$chart"
refused "replicaCount" render --set replicaCount=5
refused "/updateStrategy" render --set updateStrategy=Recreate
refused "/readiness/quorum" render --set readiness.quorum=false
refused "raise replicas" render --set replicas=1
refused "the chart manages it" render --set config.bootstrap=true
refused "share of the whole machine" render --set resources.limits=null
refused "share of the whole machine" render --set resources=null
refused "config.memory.budgett is not a setting" render --set config.memory.budgett=1Gi
refused "config.replicationFactor is not a setting" render --set config.replicationFactor=3
refused "config.memory.budget is given twice" render --set 'config.memory\.budget=1GiB'
refused "config.http.hosts is given twice" render --set 'config.http\.hosts=logs'
refused "given twice" render --set config.Log.level=debug
refused "the chart manages it" render --set 'config.listen\.http_port=80'
refused "give a duration" render --set config.shutdown.delay=10
refused "give debug, info" render --set config.log.level=verbose
refused "give at least 64MiB" render --set config.memory.budget=1MiB
refused "give at most 10m" render --set config.shutdown.delay=9m61s
refused "give more than 0" render --set config.timeouts.read=-1s
refused "give a multiple of 1h" render --set config.events.window=90m
refused "give a unit" render --set config.limits.event_bytes=1.5
refused "up to 100%" render --set config.hints.total_bytes=120%
refused "raise resources.limits.memory" render --set resources.limits.memory=256M
refused "twice config.timeouts.write" render --set config.timeouts.write=3m
refused "give both, or neither" render --set config.tls.key_file=/tls/key
render --set resources.limits.memory=256Mi,config.storage.disk_reserve=0,config.timeouts.write=2.5m >/dev/null
refused "give one value" render --set 'config.datacenter={a,b}'
render --set 'config.hints\.max_age=1 hour,config.limits.event_bytes=2097152,config.http.hosts={a,b}' >/dev/null
refused "/config/memory" render --set config.memory=512Mi
refused "put the tag into image.tag" render --set $image:0.3.0
refused "backup.existingSecret is not set" render --set backup.destination=s3://b/p
refused "every scrape would get 401" render --set monitoring.serviceMonitor=true
render --set monitoring.serviceMonitor=true,config.metrics.public=true >/dev/null
refused "there would be no backups" render --set backup.existingSecret=s
refused "would not outlive the pod" render --set backup.destination=/backup,backup.existingSecret=s
refused "would not outlive the pod" render --set backup.destination=/backup/../tmp,backup.existingSecret=s,backup.existingClaim=c
echo "ok: mistakes in values are refused"

start_apiserver
kubectl create namespace harbour
kubectl label namespace harbour pod-security.kubernetes.io/{enforce,warn}=restricted
for kind in servicemonitors prometheusrules; do
  kubectl create -f "$operator/example/prometheus-operator-crd/monitoring.coreos.com_$kind.yaml"
done
kubectl wait --for condition=established crd --all

# strictly takes a manifest from standard input. A violation of Pod Security is a warning, and so an error.
strictly() { kubectl create --dry-run=server --validate=strict --warnings-as-errors -f -; }
accepted() { render "$@" | strictly; }

# The values that the install page shows, and then those that it does not.
# shellcheck disable=SC2016 # the backticks end a block of Markdown
sed -n '/^ *# values.yaml$/,/```/{/```/d;s/^   //;p}' docs/kubernetes.md >"$work/values.yaml"
grep -q destination "$work/values.yaml" || fail "docs/kubernetes.md has no values.yaml"
helm lint --strict --quiet "$chart" --values "$work/values.yaml"
accepted
accepted --values "$work/values.yaml"
accepted --values "$work/values.yaml" --set image.repository=registry.example:5000/dunlin,resources.limits.memory=1G,backup.resources.limits.memory=256Mi
release=a-release-name-that-is-as-long-as-helm-allows-it-0123 accepted --values "$work/values.yaml" --values scripts/dist/all-values.yaml
refused "unknown field" strictly < <(render | sed s/minReadySeconds/minReadySecs/)
refused "unknown field" strictly < <(render --set monitoring.rules=true | sed s/expr:/exp:/)
refused "PodSecurity" accepted --set securityContext.allowPrivilegeEscalation=true
echo "ok: the API server accepts the chart strictly, and refuses planted mistakes"

state() { kubectl get secret/dunlin-join statefulset/dunlin -o 'jsonpath={.items[0].data.token}{.items[1].spec.template}'; }
helm install dunlin "$chart" --set $image
before=$(state)
# No Job ever ends here, so the hook holds every upgrade that has it.
refused "pre-upgrade hooks failed" helm upgrade dunlin "$chart" --reuse-values --set config.log.level=warn --timeout 2s
[[ $(state) == "$before" ]] || fail "an upgrade changes the pods although its hook has not passed"
helm upgrade dunlin "$chart" --set $image,updateStrategy=OnDelete --timeout 20s >/dev/null
helm upgrade dunlin "$chart" --no-hooks --set $image,updateStrategy=RollingUpdate >/dev/null
helm upgrade dunlin "$chart" --no-hooks --reuse-values --values "$work/values.yaml" --set $image,replicas=5 >/dev/null
[[ $(state) == "$before" ]] || fail "scaling out changes the join token or the pod template"
helm upgrade dunlin "$chart" --no-hooks --reuse-values --set config.log.level=debug >/dev/null
[[ $(state) != "$before" ]] || fail "a change of settings restarts no pod"
helm uninstall dunlin
echo "ok: install, upgrade and uninstall"
