/** Adds the preload to a Node.js program's environment, and detects commands that drop it. */
import { basename } from 'node:path'
import { PACKAGE_ROOT } from '../../host/package-path.ts'

/** The option that loads the preload. Quoted, so that NODE_OPTIONS accepts a path with spaces. */
const PRELOAD_OPTION = `--require="${`${PACKAGE_ROOT}dist/ipc/program/preload.js`.replace(/["\\]/g, '\\$&')}"`
/** Matches the preload of any installation, because two preloads in one program would interfere. */
const ANY_PRELOAD = /ipc\/program\/preload\.js/
const SHELLS_AND_ENV = /^((ba|da|z|k|a)?sh|env)$/
const SETS_OPTIONS = /(^|[\s;&|(])NODE_OPTIONS=/
const KEEPS_OPTIONS = /\$\{?NODE_OPTIONS|cross-env/
const CLEARS_OPTIONS = /\benv\s+(-i|-|--ignore-environment|-u\s*NODE_OPTIONS)\s|\bunset\s+NODE_OPTIONS\b/

/** @param options - a value of NODE_OPTIONS */
export function withPreload(options: unknown): string {
  const text = String(options ?? '')
  return ANY_PRELOAD.test(text) ? text : `${text} ${PRELOAD_OPTION}`.trimStart()
}

/** Detects a shell or `env` command that would drop the preload from the environment. @returns a warning, or null */
export function dropsPreload(words: readonly string[]): string | null {
  if (!SHELLS_AND_ENV.test(basename(String(words[0])))) return null
  const line = words.join(' ')
  const isKept = KEEPS_OPTIONS.test(line) || ANY_PRELOAD.test(line)
  if (!CLEARS_OPTIONS.test(line) && (!SETS_OPTIONS.test(line) || isKept)) return null
  return 'a command replaces NODE_OPTIONS, so Node programs in it use the kernel\'s sockets, not the node\'s. Write NODE_OPTIONS="$NODE_OPTIONS ..." there'
}

/**
 * By default the primary of `node:cluster` accepts all connections, so their data would pass through its processor
 * alone. With this setting each worker accepts its own.
 * @param processors - of the node
 */
export const clusterEnvironment = (processors: number): Record<string, string> =>
  processors > 1 ? { NODE_CLUSTER_SCHED_POLICY: 'none' } : {}
