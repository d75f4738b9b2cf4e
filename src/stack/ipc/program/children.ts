/** Keeps a program's threads and child processes on the same node, whatever environment the program gives them. */
import { ChildProcess } from 'node:child_process'
import { syncBuiltinESMExports } from 'node:module'
import threads, { type WorkerOptions } from 'node:worker_threads'
import { dropsPreload, hasPermissionModel, PERMISSION_REFUSAL, withPreload } from './environment.ts'
import { warn } from './log.ts'
import { bindingOf, type SpawnOptions } from './node-handles.ts'

type Environment = Readonly<Record<string, string | undefined>>

const VARIABLES = ['PUTNEXT_PORT', 'PUTNEXT_CONTROL', 'PUTNEXT_LATE_MS', 'PUTNEXT_HOST_DOOR']

/** @param onChild - called with each child process that is on the same node */
export function onChildProcess(onChild: (child: ChildProcess) => void): void {
  const own: Environment = Object.fromEntries(
    VARIABLES.flatMap(name => (name in process.env ? [[name, process.env[name]]] : [])),
  )
  let hasWarned = false

  /**
   * Adds the node's variables to an environment, unless it already names a port (another node's, or empty for the
   * kernel's sockets).
   */
  const complete = (env: Environment): Environment =>
    env['PUTNEXT_PORT'] === ''
      ? env
      : {
          ...env,
          ...(env['PUTNEXT_PORT'] === undefined ? own : {}),
          NODE_OPTIONS: withPreload(env['NODE_OPTIONS']),
        }

  /** @returns whether the child is on this node */
  const prepare = (options: SpawnOptions): boolean => {
    // Leave invalid arguments for Node to report.
    if (!Array.isArray(options?.envPairs)) return false
    const env = complete(Object.fromEntries(options.envPairs.map(splitPair)))
    options.envPairs = Object.entries(env).map(([name, value]) => `${name}=${value}`)
    const advice =
      hasWarned || !env['PUTNEXT_PORT'] || !Array.isArray(options.args) ? null : commandWarning(options.args)
    if (advice !== null) warn(advice)
    hasWarned ||= advice !== null
    return env['PUTNEXT_PORT'] === own['PUTNEXT_PORT']
  }

  const children = ChildProcess.prototype as unknown as { spawn(options: SpawnOptions): unknown }
  const { spawn } = children
  children.spawn = function (this: ChildProcess, options) {
    const isOnThisNode = prepare(options)
    const result = spawn.call(this, options)
    if (isOnThisNode) onChild(this)
    return result
  }

  const sync = bindingOf('spawn_sync')
  const spawnSync = sync.spawn
  sync.spawn = options => {
    prepare(options)
    return spawnSync.call(sync, options)
  }

  threads.Worker = new Proxy(threads.Worker, {
    construct(Worker, [file, options]: [unknown, WorkerOptions?], target) {
      const env = options?.env ?? process.env
      // `env` is not an object if it is the SHARE_ENV symbol.
      const isComplete = typeof env !== 'object' || (options?.env === undefined && isOnNode(env))
      const given = isComplete ? options : { ...options, env: complete(env) }
      return Reflect.construct(Worker, [file, given], target)
    },
  })
  syncBuiltinESMExports()
}

const commandWarning = (words: readonly string[]): string | null =>
  hasPermissionModel(words) ? PERMISSION_REFUSAL : dropsPreload(words)

const isOnNode = (env: Environment): boolean =>
  'PUTNEXT_PORT' in env && withPreload(env['NODE_OPTIONS']) === env['NODE_OPTIONS']

function splitPair(pair: string): [string, string] {
  const at = pair.indexOf('=')
  return [pair.slice(0, at), pair.slice(at + 1)]
}
