/**
 * The closed "outside" into which tests let a gateway relay. It is made of the network and the mounts that
 * scripts/project/test/apart gave to the test's file. Anywhere else the tests are skipped, and nothing is changed.
 */

import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, chownSync, mkdtempSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs'
import { networkInterfaces, tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe } from 'vitest'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { cacheOfUser } from '../user-cache.ts'
import { OutsideNameServer } from './name-server.ts'

/** Addresses on which the test's servers can listen, with their names. */
export const SERVER = { name: 'server.example', v4: '198.51.100.1', v6: '2001:db8:1::1' } as const
export const OTHER = { name: 'other.example', v4: '198.51.100.2', v6: '2001:db8:1::2' } as const
export const PRIVATE = { name: 'private.example', v4: '192.168.77.1', v6: 'fd77::1' } as const
/** Addresses that give EHOSTUNREACH. Those that this file does not name give ENETUNREACH. */
export const DEAD = { v4: '203.0.113.1', v6: '2001:db8:dead::1' } as const
/** Addresses that never answer. */
export const SILENT = { v4: '192.0.2.1', v6: '2001:db8:2::1' } as const
/** Address of the name server: on loopback, as systemd-resolved's stub is. */
export const RESOLVER = '127.0.0.53'
/** Id of the ordinary user and of its group: not in any file of users. */
export const USER = 41_234
/** The built command. */
export const PUTNEXT = [
  process.execPath,
  fileURLToPath(new URL('../../../dist/cli/main.js', import.meta.url)),
]

const AS_USER = ['--reuid', `${USER}`, '--regid', `${USER}`, '--clear-groups', '--']
const HOSTS = [SERVER, OTHER, PRIVATE]
const NETWORK = [
  ...HOSTS.flatMap(({ v4, v6 }) => [`address add ${v4} dev lo`, `address add ${v6} dev lo nodad`]),
  ...Object.values(DEAD).map(address => `route add unreachable ${address}`),
  'link add silent0 up type veth peer name silent1',
  'link set silent1 up',
  ...Object.values(SILENT).flatMap(address => [
    `route add ${address} dev silent0`,
    `neighbour add ${address} lladdr 02:00:00:00:00:01 dev silent0`,
  ]),
]

function isApart(): boolean {
  const isOwn = (kind: string): boolean =>
    readlinkSync(`/proc/self/ns/${kind}`) !== readlinkSync(`/proc/${process.ppid}/ns/${kind}`)
  return (
    /^apart \/run\/putnext /m.test(readFileSync('/proc/self/mounts', 'utf8')) &&
    ['net', 'mnt'].every(isOwn) &&
    Object.keys(networkInterfaces()).join() === 'lo'
  )
}

/** @returns why tests that need these programs cannot run, or '' */
export function programsMissing(...programs: string[]): string {
  const absent = programs.filter(name => findProgram([name]) === null)
  return absent.length === 0 ? '' : `no ${absent.join(', ')}`
}

const REASON =
  missing('shim', 'namespaces', 'tun', 'ip') ||
  (isApart() ? '' : 'not in a closed network') ||
  programsMissing('setpriv', 'unshare', 'mount', 'mknod') ||
  (spawnSync('setpriv', [...AS_USER, 'unshare', '-Urnm', 'true']).status === 0 ? '' : 'no user namespaces')

export interface OutsideResult {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

let isPrepared = false

/** Once for each file. All of it ends with the file's namespaces. */
function prepare(): void {
  if (isPrepared) return
  isPrepared = true
  execFileSync('ip', ['-batch', '-'], { input: NETWORK.join('\n') })
  writeFileSync('/proc/sys/net/ipv4/ping_group_range', `0 ${USER}`)
  const mounts = `mount -t tmpfs -o mode=755 outside /dev/net
    mknod -m 666 /dev/net/tun c 10 200
    umask 022
    echo nameserver ${RESOLVER} >/dev/net/resolv.conf
    mount --bind /dev/net/resolv.conf /etc/resolv.conf`
  execFileSync('sh', ['-ec', mounts])
}

export class Outside {
  readonly dns = new OutsideNameServer()
  /** Folder of the user: its HOME and XDG_RUNTIME_DIR, and where commands run. Set before the first test. */
  folder = ''

  /** The command line that runs `command` as the ordinary user, in the same process. It may begin with NAME=VALUE. */
  asUser(...command: string[]): [string, ...string[]] {
    const variables = [`PATH=${process.env['PATH']}`, `HOME=${this.folder}`, `XDG_RUNTIME_DIR=${this.folder}`]
    const expected = `PUTNEXT_EXPECT=${process.env['PUTNEXT_EXPECT'] ?? ''}`
    const cache = `NODE_COMPILE_CACHE=${cacheOfUser(USER)}`
    return ['setpriv', ...AS_USER, 'env', '-i', ...variables, expected, cache, ...command]
  }

  /** Runs a command as root. It does not block, so the servers of this process can answer. */
  async run(...[program, ...args]: string[]): Promise<OutsideResult> {
    const child = spawn(program!, args, { cwd: this.folder, stdio: ['ignore', 'pipe', 'pipe'] })
    const [stdout, stderr, [code]] = await Promise.all([
      child.stdout.setEncoding('utf8').toArray(),
      child.stderr.setEncoding('utf8').toArray(),
      once(child, 'close'),
    ])
    return { code, stdout: stdout.join(''), stderr: stderr.join('') }
  }

  runAsUser(...command: string[]): Promise<OutsideResult> {
    return this.run(...this.asUser(...command))
  }

  /** Runs the built command as the ordinary user. */
  putnext(...args: string[]): Promise<OutsideResult> {
    return this.runAsUser(...PUTNEXT, ...args)
  }
}

/** A suite in the closed outside, skipped by name where there is none or one of `programs` is missing. Do not nest it. */
export function describeOutside(title: string, programs: string[], body: (outside: Outside) => void): void {
  const reason = REASON || programsMissing(...programs)
  describe.skipIf(reason !== '')(titleWithSkipReason(title, reason), () => {
    const outside = new Outside()
    for (const { name, v4, v6 } of HOSTS) outside.dns.names.set(name, [v4, v6])
    beforeAll(async () => {
      prepare()
      outside.folder = mkdtempSync(join(tmpdir(), 'putnext-outside-'))
      chmodSync(outside.folder, 0o755)
      chownSync(outside.folder, USER, USER)
      await outside.dns.listen(RESOLVER)
    })
    afterAll(() => {
      outside.dns.close()
      rmSync(outside.folder, { recursive: true, force: true })
    })
    body(outside)
  })
}
