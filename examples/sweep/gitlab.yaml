# A sweep of 10,000 seeds on four jobs. Add this to .gitlab-ci.yml.
#
# GitLab sets CI_NODE_INDEX, which counts from 1, and CI_NODE_TOTAL for each parallel job.
sweep:
  image: golang:1.26
  parallel: 4
  script:
    - go run ./cmd/embersim sweep --seeds 1..10000 --json > sweep-$CI_NODE_INDEX.jsonl
  artifacts:
    when: always
    paths: [sweep-*.jsonl]

report:
  image: golang:1.26
  needs: [sweep]
  when: always
  script:
    - go run ./cmd/embersim report sweep-*.jsonl
