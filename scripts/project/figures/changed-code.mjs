// Chooses the timed comparisons of a release: one for each part whose code differs from that of the last release.

import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { transformSync } from 'esbuild'

/**
 * The leading scenario of each part, with the folders that decide its speed. UDP, HTTP, modules and new connections
 * have none, because scripts/count counts their work.
 * @type {Readonly<Record<string, readonly string[]>>}
 */
export const WATCHED = {
  'tcp bulk --rounds 1 --seconds 1': ['src/stack/inet/tcp', 'src/stack/driver', 'native-shims'],
  'tcp pair --rounds 1 --seconds 1': ['src/stack/socket'],
  'processors --rounds 1 --seconds 1': ['src/node/processors', 'src/stack/inet/share'],
  'link packets --rounds 1 --seconds 1': ['src/stack/module/impair', 'src/lab/cable'],
  'exec bulk --rounds 1 --seconds 1': ['src/node/gateway'],
  'exec start --rounds 1': ['src/entry/start'],
  'watch --rounds 1 --seconds 1': ['src/node/watch'],
  'wireguard --rounds 1 --seconds 1': ['src/stack/driver/wireguard'],
  'filter --rounds 1 --seconds 0.2': ['src/stack/inet/filter'],
  'farm packets --rounds 1 --seconds 1': ['src/stack/inet/balancer'],
  'rpc flight --rounds 1 --seconds 1': ['src/distributed/rpc'],
  'tls bulk --rounds 1 --seconds 1': ['src/distributed/trust/tls'],
  'store members --rounds 1 --seconds 1': ['src/distributed/store'],
  'names queries --rounds 1 --seconds 1': ['src/features/naming/service', 'src/node/dns'],
  'nfs --rounds 1': ['src/features/nfs/service'],
  'mapreduce --rounds 1': ['src/features/cluster/service/mapreduce'],
}

const NOT_RUN = /\.test\.ts$|\.md$|\/testing\//

/** @param {string} path @param {string} text @returns {string} what runs: TypeScript without its comments and types */
const codeOf = (path, text) =>
  path.endsWith('.ts') ? transformSync(text, { loader: 'ts', minifyWhitespace: true }).code : text

/**
 * @param {string} commit @param {readonly string[]} folders @param {string} root of a clone
 * @returns {boolean} whether code in these folders differs between the commit and the tracked files of the clone
 */
export function hasChangedCode(commit, folders, root = '.') {
  const git = (/** @type {string[]} */ ...args) => spawnSync('git', args, { cwd: root, encoding: 'utf8' })
  const listed = git('diff', '--name-only', '--no-renames', '-z', commit, '--', ...folders)
  if (listed.status !== 0) throw new Error(`git cannot compare with ${commit}: ${listed.stderr.trim()}`)
  return listed.stdout
    .split('\0')
    .filter(path => path !== '' && !NOT_RUN.test(path))
    .some(path => {
      const now = existsSync(join(root, path)) ? readFileSync(join(root, path), 'utf8') : ''
      return codeOf(path, git('show', `${commit}:${path}`).stdout) !== codeOf(path, now)
    })
}
