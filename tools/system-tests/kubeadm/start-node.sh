#!/bin/sh
# Runs containerd and the kubelet in a node's container, in place of systemd.
set -eu
mount --make-rshared /
# kubeadm selects the node's address by the default route. This one leads only to the other nodes.
ip route replace default dev eth0
ln -s /conclave/dist/conclavectl.js /usr/local/bin/conclavectl

# The kubelet would change these settings for the whole machine, so it gets private copies.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
  kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
  copy=$(mktemp)
  echo "${setting#*=}" >"$copy"
  mount --bind "$copy" "/proc/sys/${setting%=*}"
done

# With cgroup v2, only a group without processes can delegate its controllers.
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
  mkdir /sys/fs/cgroup/init
  until sed 's/[a-z_]\+/+&/g' /sys/fs/cgroup/cgroup.controllers >/sys/fs/cgroup/cgroup.subtree_control; do
    xargs -rn1 </sys/fs/cgroup/cgroup.procs >/sys/fs/cgroup/init/cgroup.procs || true
  done
fi

cat >/etc/containerd/config.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/pause:test"
  restrict_oom_score_adj = true
  disable_apparmor = true
  cni.bin_dir = "/usr/lib/cni"
END
mkdir -p /etc/cni/net.d
echo '{ "cniVersion": "1.0.0", "name": "none", "plugins": [{ "type": "loopback" }] }' >/etc/cni/net.d/none.conflist
containerd &

while sleep 1; do
  [ -e /var/lib/kubelet/config.yaml ] || continue
  kubelet --config /var/lib/kubelet/config.yaml --kubeconfig /etc/kubernetes/kubelet.conf \
    --bootstrap-kubeconfig /etc/kubernetes/bootstrap-kubelet.conf || true
done
