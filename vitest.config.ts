import { defineConfig } from 'vitest/config'
import { apartWorkers, LongestFirst, youngWorkers } from './scripts/project/vitest-workers.mjs'

/** Files with a process of their own: V8 optimizes best for long campaigns there, and some measure its heap or count its steps. */
const CAMPAIGNS = [
  'src/sim/{soak,script}/*.test.ts',
  'src/inet/tcp/transfer.test.ts',
  'src/inet/{ip/reassembly-limits,tcp/hostile,tcp/receive/reassembly,tcp/recover/sack}.test.ts',
  'test/{campaigns,conformance,hostile}/*.test.ts',
  'test/rpc/{at-most-once,hostile}.test.ts',
  'test/store/raft/*.test.ts',
]

/** They test the campaigns: each mistake is put into the code alone, and has to be found. That takes minutes, and changes seldom. */
const MISTAKES = ['test/{campaigns,store/raft}/*mistakes.test.ts']

/** Files that run only at night, since a run has no time for them. Other files test the same parts on every run. */
const REPEATS = [
  // The causes of events in ten more labs; why-leader.test.ts and why-packet.test.ts have the same searches.
  'test/lecture/why-services.test.ts',
  // A centre's death at many moments of a change; centre-config.test.ts opens the next centre after each step.
  'test/centre/config-takeover.test.ts',
  // Fairness at 1 Gbit/s; src/inet/tcp/transfer.test.ts shows it on a slower link.
  'src/sim/share/share.test.ts',
  // Faults of real processes; test/campaigns has the same faults, and store-kill.test.ts real processes.
  'test/interop/cluster-faults.test.ts',
  // More loads in the frame that the benchmark of copies uses.
  'test/interop/bench-{http,names,processors,rpc,store,tcp,udp,watch,wireguard}.test.ts',
  // Large programs of others on interfaces that smaller peers test on every run.
  'test/interop/{kubernetes,mapreduce-engines,unchanged-programs}.test.ts',
  // A browser draws the report; src/bench/report tests its content.
  'test/interop/report.test.ts',
  // src/cli/console runs the same commands in its own process.
  'test/interop/guide-consoles.test.ts',
  // Express on two processors and a device; test/processors-programs.test.ts runs programs over the loopback.
  'test/interop/guide-processors.test.ts',
  // Jobs on real processes; guide-jobs.test.ts runs some.
  'test/interop/jobs.test.ts',
  // More faults and loads of stores and MapReduce, which other files test on every run.
  'test/campaigns/replicated.test.ts',
  'test/interop/{cluster-watch,store-in-etcd}.test.ts',
  'test/lab/wordcount.test.ts',
  // The campus with 100 and 200 nodes; test/centre and src/cli have the same with a few.
  'test/interop/guide-hundred-nodes.test.ts',
  'test/lab/campus.test.ts',
  // Labs with several processors in a node; test/interop/one-node.test.ts has such a node alone.
  'test/lab/processors.test.ts',
  // Every action of the map in a browser; test/page/map.test.ts cuts a link.
  'test/page/map-actions.test.ts',
  // Upgrades of real processes; test/centre has a keeper with its child, and upgrades in virtual time.
  'test/lab/upgrades.test.ts',
  // More clients of etcd on three members; test/interop/etcd and guide-cluster.test.ts run on every run.
  'test/interop/{etcd-members,patroni}.test.ts',
  // A module on both ends of a link; test/lab/switch.test.ts has one too.
  'test/lab/cipher.test.ts',
  // Guides whose parts test/examples, test/interop/{nfs,rpc} and test/store run on every run.
  'test/interop/guide-{files,leases,rpc}.test.ts',
  // Labs with frames; test/lab/switch.test.ts and test/interop/ethernet.test.ts run on every run.
  'test/lab/ethernet.test.ts',
  // Floods of calls and drawn faults of upgrades; test/rpc/hostile.test.ts and test/centre run on every run.
  'test/rpc/overload.test.ts',
  'test/campaigns/upgrades.test.ts',
  // A farm of real processes; test/balancer has farms in virtual time.
  'test/lab/farm.test.ts',
  // Faults of a watched lab in namespaces; test/lab/rootless.test.ts records such a lab.
  'test/lab/view.test.ts',
]

/** tshark does not find every record where segments were sent again, as a busy machine makes both ends do. */
const CAPTURES = ['test/interop/{rpc,tcp}/capture.test.ts']

// For what hangs: no test is to depend on time, and a slow or busy machine may take its own.
const LIMITS = { testTimeout: 300_000, hookTimeout: 300_000 }

/** It takes minutes, and needs nothing that others have. */
const INSTALL = ['test/interop/install.test.ts']

/** These bring up labs of the same names, so without networks of their own they run one by one. */
const LABS = ['test/lab/**/*.test.ts', 'test/interop/{guide,guide-cluster}.test.ts']

const APART = { ...apartWorkers, ...LIMITS }
const ONE_BY_ONE = { fileParallelism: false, ...LIMITS }

export default defineConfig({
  test: {
    pool: 'forks',
    // CI and every developer's machine have two cores.
    maxWorkers: 2,
    sequence: { sequencer: LongestFirst },
    setupFiles: ['scripts/project/native-imports.mjs'],
    server: {
      deps: {
        external: [/^(?!.*@oxc-project).*\.m?js$/, /(?<!\.test)\.ts$/],
        // Their tests load them again, or replace what they import. Only vitest can do that.
        inline: [/\/(net-memory|host-port)\.ts$/],
      },
    },
    projects: [
      {
        extends: true,
        test: {
          name: 'unit',
          include: ['src/**/*.test.ts', 'test/**/*.test.ts'],
          exclude: [...CAMPAIGNS, ...MISTAKES, ...REPEATS, 'test/{interop,lab,page}/**'],
          pool: youngWorkers,
          isolate: false,
          ...LIMITS,
        },
      },
      {
        extends: true,
        test: { name: 'unit-campaigns', include: CAMPAIGNS, exclude: [...MISTAKES, ...REPEATS], ...LIMITS },
      },
      {
        extends: true,
        test: { name: 'mistakes', include: MISTAKES, ...LIMITS },
      },
      {
        extends: true,
        test: {
          name: 'interop',
          include: ['test/{interop,page}/**/*.test.ts'],
          exclude: [...LABS, ...CAPTURES, ...INSTALL, ...REPEATS],
          ...APART,
        },
      },
      {
        extends: true,
        test: { name: 'labs', include: LABS, exclude: REPEATS, ...APART },
      },
      {
        extends: true,
        test: { name: 'repeats', include: REPEATS, ...ONE_BY_ONE },
      },
      {
        extends: true,
        test: { name: 'install', include: INSTALL, ...ONE_BY_ONE },
      },
      {
        extends: true,
        test: { name: 'captures', include: CAPTURES, ...ONE_BY_ONE },
      },
    ],
  },
})
