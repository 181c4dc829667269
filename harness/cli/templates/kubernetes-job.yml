# A hunt in shards, as an Indexed Job; `danso new ci kubernetes` writes this file to danso-job.yml.
#
# Replace my-tests:1 by an image with danso and your application, and your tests in its working
# directory. The volume claim `danso` keeps the corpus and the results; all pods must be able to
# write to it at once (ReadWriteMany). Then, each night:
#
#     kubectl replace --force -f danso-job.yml
#     kubectl wait job/danso-hunt --for 'jsonpath={.status.conditions[0].status}=True' --timeout 1h
#     kubectl patch job/danso-report --patch '{"spec": {"suspend": false}}'
#     kubectl wait job/danso-report --for condition=Complete --timeout 2m
#     kubectl logs job/danso-report
#
# The second Job fails unless the result is valid; the wait for it then times out.
apiVersion: batch/v1
kind: Job
metadata:
  name: danso-hunt
spec:
  completionMode: Indexed
  # These two, and SHARDS, are the number of shards.
  completions: 4
  parallelism: 4
  template:
    spec:
      restartPolicy: Never
      # The group of the image's user, which may then write to the volumes.
      securityContext: { fsGroup: 1000 }
      containers:
        - name: danso
          image: my-tests:1
          command: [sh, -ec]
          args:
            - |
              shard=$((JOB_COMPLETION_INDEX + 1))
              # The report judges the shard. A failure would only make Kubernetes repeat it.
              danso suite "$SUITE" --hunt "$BUDGET" --shard "$shard/$SHARDS" --corpus /results/corpus \
                --out /scratch/shard || echo "exit code $?"
              mkdir -p /results/new
              rm -rf "/results/new/$shard"
              cp -R /scratch/shard "/results/new/$shard"
          env:
            # A folder in which to find the test files, or a suite file.
            - { name: SUITE, value: "." }
            - { name: SHARDS, value: "4" }
            - { name: BUDGET, value: 30m }
          resources:
            requests: { cpu: "2" }
          # Faults at calls and most others need privileges; `danso doctor` lists them.
          # securityContext: { privileged: true, runAsUser: 0 }
          volumeMounts:
            - { name: results, mountPath: /results }
            - { name: scratch, mountPath: /scratch }
      volumes:
        - name: results
          persistentVolumeClaim: { claimName: danso }
        # The nodes keep their data here. A shared volume is often NFS, whose syncs and locks differ.
        - name: scratch
          emptyDir: {}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: danso-report
spec:
  suspend: true
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      # The group of the image's user, which may then write to the volumes.
      securityContext: { fsGroup: 1000 }
      containers:
        - name: danso
          image: my-tests:1
          command: [sh, -ec]
          args:
            - |
              rm -rf /results/shards
              mv /results/new /results/shards
              danso report /results/shards --out /results/report
          volumeMounts:
            - { name: results, mountPath: /results }
      volumes:
        - name: results
          persistentVolumeClaim: { claimName: danso }
