#!/bin/sh
# A sweep of a million seeds as an array of 16 tasks: sbatch slurm.sbatch
#
# Slurm gives each task its index in SLURM_ARRAY_TASK_ID. EMBERSIM_SHARDS fixes the total, so that
# one task can be rerun with "sbatch --array=5 slurm.sbatch". To merge the results, run
# "embersim report results".
#SBATCH --job-name=embersim-sweep
#SBATCH --array=0-15
#SBATCH --cpus-per-task=4
#SBATCH --output=sweep-%a.log

export EMBERSIM_SHARDS=16 SIM_SHARD=auto SIM_SEEDS=1..1000000 SIM_JOBS=4 SIM_SAVE="$PWD/results"
exec embersim sweep
