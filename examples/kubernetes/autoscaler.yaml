# Untested on Kubernetes. A metrics adapter has to publish max(datapunk_desired_nodes) of this cluster as one external series:
# every node reports the number, and the autoscaler would add them up.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: datapunk}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: datapunk}
  minReplicas: 3
  maxReplicas: 6
  metrics:
    - type: External
      external:
        metric: {name: datapunk_desired_nodes}
        target: {type: AverageValue, averageValue: "1"} # so that the replicas equal the metric
  behavior:
    scaleDown: # the stopped pod may be a voter, which a spare has to replace before the next one stops
      policies: [{type: Pods, value: 1, periodSeconds: 600}]
