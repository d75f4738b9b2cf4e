// Checks that protocol code takes time and randomness as values: in the folders below, and in all that is loaded to run
// whole nodes in simulation, no clock, timer, global randomness, process or console. Test files are exempt.
// Usage: node scripts/project/check/check-purity.mjs [ROOT]

import { existsSync } from 'node:fs'
import { join, posix } from 'node:path'
import { codeOnly, filesUnder, lineAt, readSource, report } from './source-text.mjs'

export const PURE_FOLDERS = [
  'stack/base',
  'stack/streams',
  'stack/checks',
  'stack/transport',
  'stack/inet',
  'distributed/base',
  'distributed/campaign',
  'distributed/rpc',
  'distributed/store',
  'distributed/state-machine',
  'distributed/cluster',
  'distributed/lecture',
  'lab/sim/soak',
  'lab/sim/script',
]

/** A simulation runs these files and all that they import statically. */
export const SIMULATIONS = [
  'src/lab/sim/world.ts',
  'src/lab/sim/lab.ts',
  'src/node/modules/module-loader.ts',
  'src/entry/features.ts',
  'src/features/centre/lab/lab-operator.ts',
  'src/features/cluster/lab/players.ts',
  'src/features/lecture/lab/players.ts',
  'src/features/rpc/lab/lab-calls.ts',
  'src/features/store/lab/players.ts',
  'src/features/centre/service/config/tree.ts',
  'src/distributed/trust/signatures/minisign.ts',
  'src/distributed/trust/signatures/signed-files.ts',
]

/** Not cores: tests, the helpers of tests, and what a simulated machine stands in for. */
const EXEMPT = [
  /\.test\.ts$/,
  /\/testing\//,
  /^src\/stack\/host\//,
  // It tunes the garbage collector, which no simulated program sees.
  /^src\/stack\/memory\//,
  /^src\/stack\/machine\/(host|disk)\.ts$/,
]

/**
 * Each name is matched where it stands by itself, not as a property of something else.
 * @type {readonly (readonly [name: string, pattern: RegExp])[]}
 */
const IMPURE = [
  ['Date', /(?<![.\w$])Date\b(?!\s*:)/g],
  ['performance', /(?<![.\w$])performance\s*[.[?]/g],
  [
    'a timer',
    /(?<![.\w$])(?:setTimeout|setInterval|setImmediate|queueMicrotask|AbortSignal\s*\.\s*timeout)\b(?!\s*[?]?:)/g,
  ],
  ['process', /(?<![.\w$])process\s*[.[?]/g],
  ['Math.random', /(?<![.\w$])Math\s*\.\s*random\b/g],
  ['crypto', /(?<![.\w$])crypto\s*[.[?]/g],
  ['globalThis', /(?<![.\w$])globalThis\b/g],
  ['console', /(?<![.\w$])console\s*[.[?]/g],
  // Node's versions round these differently. Powers of 2 are exact.
  ['an inexact power', /(?<!\b(?:2|2n|1024)\s*)\*\*|\bMath\s*\.\s*(?:pow|exp|log|log10|sin|cos|tan)\b/g],
  ['the language of the host', /(?<![.\w$])Intl\b|\.(?:toLocale\w+|localeCompare)\b/g],
  ['what the garbage collector does', /\b(?:FinalizationRegistry|WeakRef)\b/g],
  ['web streams', /(?<![.\w$])(?:Readable|Writable|Transform|Compression|Decompression)Stream\b(?!\s*:)/g],
]

/**
 * Exceptions, each with its reason.
 * @type {readonly { path: string, name: string, reason: string }[]}
 */
export const EXCEPTIONS = [
  {
    path: 'src/distributed/store/raft/member-log.ts',
    name: 'a timer',
    reason: 'an immediate lets the event loop turn after long work, which takes no virtual time',
  },
  {
    path: 'src/distributed/rpc/server/call-runner.ts',
    name: 'a timer',
    reason: 'a microtask, behind those of the promises that handlers wait for: the loop lets them run',
  },
  {
    path: 'src/distributed/rpc/client/engine.ts',
    name: 'a timer',
    reason: 'a microtask behind the continuations of the promises that were resolved, one for a turn',
  },
  {
    path: 'src/distributed/rpc/server/handler-warnings.ts',
    name: 'process',
    reason: 'a warning that a handler threw, where a server has no onError',
  },
  {
    path: 'src/stack/base/shared-table.ts',
    name: 'globalThis',
    reason: 'copies of the package share tables whose keys are stacks, so no run sees those of another',
  },
  {
    path: 'src/stack/base/host-random.ts',
    name: 'crypto',
    reason: 'identities that no other run gets again; a simulation gives a generator of its own',
  },
  {
    path: 'src/distributed/state-machine/check/check.ts',
    name: 'process',
    reason: 'the environment chooses the seeds, before any run',
  },
  ...['Date', 'process', 'crypto', 'globalThis'].map(name => ({
    path: 'src/distributed/state-machine/check/host-reads.ts',
    name,
    reason: "it watches the user's code for reads of the host, and makes none",
  })),
  { path: 'src/distributed/state-machine/values/reader.ts', name: 'Date', reason: 'it decodes a given time' },
  {
    path: 'src/distributed/state-machine/client/changes.ts',
    name: 'Date',
    reason: 'it compares given times',
  },
  {
    path: 'src/distributed/state-machine/table/transaction.ts',
    name: 'globalThis',
    reason: 'copies of the package share the running transaction',
  },
  { path: 'src/stack/base/text/quantities.ts', name: 'Date', reason: 'it formats a given time' },
  {
    path: 'src/stack/streams/runtime.ts',
    name: 'Date',
    reason: 'the time of day where no machine gives another',
  },
  {
    path: 'src/node/base/event-log.ts',
    name: 'Date',
    reason: 'the time of day of a log that a program makes itself, and its text',
  },
  {
    path: 'src/node/services/service-limit.ts',
    name: 'performance',
    reason: 'the clock of services on streams of the host; those on a stack give its own',
  },
  {
    path: 'src/stack/ipc/exit-flush.ts',
    name: 'performance',
    reason: 'the clock of clients in other processes; a node gives that of its machine',
  },
  {
    path: 'src/stack/ipc/exit-flush.ts',
    name: 'process',
    reason: 'clients in other processes are seen off when these exit',
  },
  {
    path: 'src/stack/socket/program-hold.ts',
    name: 'a timer',
    reason: 'keeps a program running, which a simulated machine never does',
  },
  {
    path: 'src/stack/socket/program-hold.ts',
    name: 'process',
    reason: 'keeps a program running, which a simulated machine never does',
  },
  {
    path: 'src/stack/base/rethrow.ts',
    name: 'process',
    reason: 'what a callback of a program throws is told as Node tells it',
  },
  {
    path: 'src/node/modules/module-loader.ts',
    name: 'process',
    reason: 'modules are loaded from files, while virtual time stands still',
  },
  {
    path: 'src/node/status/node-metrics.ts',
    name: 'process',
    reason: 'memory of the process, told to people',
  },
  {
    path: 'src/node/status/node-status.ts',
    name: 'process',
    reason: 'the number of the process, told to people',
  },
  {
    path: 'src/stack/module/capture/capture-file.ts',
    name: 'Date',
    reason: 'when the host wrote a capture file, which nothing simulated reads',
  },
  {
    path: 'src/node/watch/host-clock.ts',
    name: 'process',
    reason: 'the clock of watches in real time; a simulation gives them its own',
  },
  {
    path: 'src/lab/sim/world.ts',
    name: 'a timer',
    reason: 'lets the event loop of the host have its turn, which no simulated program sees',
  },
  {
    path: 'src/lab/sim/world.ts',
    name: 'process',
    reason: 'lets promises settle between two steps',
  },
]

/** An import or export of values, up to its specifier; `await import()` loads only what is wanted. */
const VALUE_IMPORT = /^(?:import|export)\s+(?!type\b)(?:[\w\s{},*$]*\sfrom\s+)?'/gm

/**
 * The files that are loaded with `files`, and these.
 * @param {string} root
 * @param {readonly string[]} files
 * @returns {string[]}
 */
function loadedWith(root, files) {
  const found = new Set(files.filter(path => existsSync(join(root, path))))
  for (const path of found) {
    const source = readSource(root, path)
    for (const match of codeOnly(source).matchAll(VALUE_IMPORT)) {
      const start = match.index + match[0].length
      const specifier = source.slice(start, source.indexOf("'", start))
      if (specifier.startsWith('.')) found.add(posix.join(posix.dirname(path), specifier))
    }
  }
  return [...found]
}

/**
 * @param {string} root of the tree to check
 * @param {readonly { path: string, name: string }[]} exceptions
 * @returns {{ files: number, problems: string[] }}
 */
export function checkPurity(root, exceptions = EXCEPTIONS) {
  const pure = PURE_FOLDERS.flatMap(folder => filesUnder(root, `src/${folder}`, /\.ts$/))
  const files = [...new Set([...pure, ...loadedWith(root, SIMULATIONS)])].filter(
    path => !EXEMPT.some(pattern => pattern.test(path)),
  )
  const problems = []
  const unused = new Set(exceptions)
  for (const path of files) {
    const code = codeOnly(readSource(root, path))
    for (const [name, pattern] of IMPURE) {
      const exception = exceptions.find(one => one.path === path && one.name === name)
      for (const match of code.matchAll(pattern)) {
        if (exception === undefined)
          problems.push(`${path}:${lineAt(code, match.index)}: a core uses ${name}`)
        else unused.delete(exception)
      }
    }
  }
  for (const { path, name } of unused) {
    problems.push(
      `scripts/project/check/check-purity.mjs: ${path} no longer uses ${name}; remove the exception`,
    )
  }
  return { files: files.length, problems }
}

if (import.meta.main) {
  const { files, problems } = checkPurity(process.argv[2] ?? '.')
  report('purity', problems, `${files} files of ${PURE_FOLDERS.join(', ')}, and what runs in simulation`)
}
