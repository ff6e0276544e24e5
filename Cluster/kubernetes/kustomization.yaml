# A secured cluster: create its certificates and keys first, as Cluster/docs/guides/hosts.md shows.
#   kubectl apply -k Cluster/kubernetes
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ignareo
# For a standby on PostgreSQL, replace coordinator.yaml with coordinator-failover.yaml.
resources: [namespace.yaml, coordinator.yaml, nodes.yaml]
# Where your registry has the image.
images:
  - name: ignareo
    newName: ignareo
    newTag: latest
