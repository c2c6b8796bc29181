// Package detection reproduces the experiments of the Lifeguard paper. Some members of a group of
// 128 stall in lock-step, and the scenario measures how SWIM, each component of Lifeguard, and full
// Lifeguard react. It runs only the gossip state machines, without nodes, in one world for each
// variant and cell of the sample, and prints its measurements next to the published ones.
//
// # The anomaly
//
// As in the paper, anomalous members all block at the same time, immediately before they send and
// after they receive any message, including on streams; see blocked. sim.FaultPause would not do: a
// paused process starts its probe only after the pause, the probe succeeds, and there are hardly
// any false positives.
//
// The model differs from the paper in three ways. Between two anomalies a member handles its whole
// backlog instantly, whereas a real one needs time to read it. Its buffers are unbounded. And once
// it is blocked in a ping, its suspicions time out only at the end of the anomaly, before it reads
// its inbox, which delays the verdict but does not change it.
//
// # The sample
//
// The paper ran the Interval experiment 4320 times per configuration. Options.Duration is the total
// virtual time of that experiment per variant. One run takes two minutes, so the default of 36
// minutes gives 18 runs, and 144 hours give the paper's number. For every two of those there is one
// run of the Threshold experiment, using the two anomaly lengths that are long enough to be
// detected. A few additional runs serve only the checks and appear in no table.
//
// The sample is stratified (see drawCells), and the tables show averages per run, so that they are
// comparable with the published totals. Options.Nodes may be from 8 to 1000 instead of the paper's
// 128, and the number of anomalous members scales with it.
//
// # The checks
//
//   - Completeness (SWIM, section 3): every healthy member declares a silent member dead within the
//     timeout of a confirmed suspicion, plus allowances for probing and dissemination.
//   - Healing: after the last anomaly, every member sees every other as alive.
//   - Accuracy: Lifeguard has at most a quarter of SWIM's false positives, over the sample and some
//     runs in which SWIM is certain to have many.
//   - The state machines' own invariants hold when sampled, no member rejects a message, and no
//     datagram exceeds 1400 bytes.
package detection
