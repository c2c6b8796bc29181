# A sweep of fresh seeds on four jobs, for a scheduled pipeline. Add this to .gitlab-ci.yml.
sweep:
  image: golang:1.27
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
  parallel: 4
  variables:
    SIM_SEEDS: fresh
    SIM_FOR: 30m
    SIM_SHARD: auto # from CI_NODE_INDEX and CI_NODE_TOTAL
    SIM_SAVE: $CI_PROJECT_DIR/results
  script:
    - go run ./cmd/embersim sweep
  artifacts:
    when: always
    paths: [results]

report:
  image: golang:1.27
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
      when: always
  needs: [sweep]
  script:
    - go run ./cmd/embersim report results
