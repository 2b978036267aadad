# The images of the kubeadm test. They are built from local programs, because the nodes cannot reach a registry.
ARG NODE_TAG
FROM node:${NODE_TAG} AS node
RUN apt-get update && apt-get install -y --no-install-recommends \
  catatonit conntrack containerd containernetworking-plugins iproute2 iptables libatomic1 openssl procps
COPY start-node.sh /
VOLUME /var/lib/containerd /var/lib/etcd /var/lib/kubelet
ENV KUBECONFIG=/etc/kubernetes/admin.conf PATH=/opt/kubernetes:$PATH
CMD ["catatonit", "--", "sh", "/start-node.sh"]

# Serves as the image of etcd, of each control plane component, and of the pod sandbox.
FROM node:${NODE_TAG} AS programs
COPY --from=node /usr/bin/catatonit /usr/bin/
COPY --from=etcd etcd etcdutl /usr/local/bin/
COPY --from=kubernetes kube-apiserver kube-controller-manager kube-scheduler /usr/local/bin/
ENTRYPOINT ["catatonit", "-P"]
