import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readlinkSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { until } from '../../../test/support/until.ts'
import {
  createNamespace,
  deleteNamespace,
  insideNamespace,
  listNamespaces,
  namespaceExists,
  namespacePids,
  netnsPath,
} from './namespace.ts'
import type { Shim } from './shim.ts'
import { getSysctl, setSysctl, sysctlPath } from './sysctl.ts'
import { shim as loaded, missing, titleWithSkipReason } from './testing/requirements.ts'

describe('host/namespace names', () => {
  it.each(['', '.', '..', 'a/b', 'a\0b', 'x'.repeat(256)])('refuses %j', name => {
    expect(() => netnsPath(name)).toThrow(expect.objectContaining({ code: 'ERR_BAD_ARGUMENT' }))
  })

  it('are files where ip(8) has them', () => {
    expect(netnsPath('pair-n1')).toBe('/run/netns/pair-n1')
    expect(listNamespaces('/nowhere')).toEqual([])
  })
})

describe('host/sysctl names', () => {
  it('have dots, or slashes where a part has a dot', () => {
    expect(sysctlPath('net.ipv4.ip_forward')).toBe('/proc/sys/net/ipv4/ip_forward')
    expect(sysctlPath('net/ipv4/conf/eth0.1/forwarding')).toBe('/proc/sys/net/ipv4/conf/eth0.1/forwarding')
  })

  it.each(['kernel.panic', 'net', 'net/../kernel/panic', 'net..ipv4', ''])('%j is refused', name => {
    expect(() => sysctlPath(name)).toThrow(expect.objectContaining({ code: 'ERR_BAD_ARGUMENT' }))
  })
})

const reason = missing('shim', 'namespaces', 'ip')

describe.skipIf(reason !== '')(titleWithSkipReason('host/namespace on this kernel', reason), () => {
  const shim = loaded as Shim
  const name = `pnx-ns-${process.pid}`
  const own = () => readlinkSync('/proc/thread-self/ns/net')
  let path = ''
  beforeEach(() => {
    path = createNamespace(shim, name)
  })
  afterEach(() => {
    if (namespaceExists(name)) deleteNamespace(shim, name)
  })

  it('is listed and entered by ip(8), and ours stays where it was', () => {
    const before = own()
    expect(listNamespaces()).toContain(name)
    expect(execFileSync('ip', ['netns', 'list'], { encoding: 'utf8' })).toContain(name)
    const inside = execFileSync('ip', ['netns', 'exec', name, 'readlink', '/proc/self/ns/net'], {
      encoding: 'utf8',
    })
    expect(inside.trim()).not.toBe(before)
    expect(insideNamespace(shim, path, own)).toBe(inside.trim())
    expect(own()).toBe(before)
  })

  it('one that ip(8) made is deleted by us', () => {
    deleteNamespace(shim, name)
    execFileSync('ip', ['netns', 'add', name])
    deleteNamespace(shim, name)
    expect(namespaceExists(name)).toBe(false)
    expect(execFileSync('ip', ['netns', 'list'], { encoding: 'utf8' })).not.toContain(name)
  })

  it('comes back from inside also when the act throws', () => {
    const before = own()
    expect(() =>
      insideNamespace(shim, path, () => {
        throw new Error('act')
      }),
    ).toThrow('act')
    expect(own()).toBe(before)
  })

  it('a name in use, and one that is not there', () => {
    expect(() => createNamespace(shim, name)).toThrow(expect.objectContaining({ code: 'ERR_ALREADY' }))
    deleteNamespace(shim, name)
    expect(() => deleteNamespace(shim, name)).toThrow(expect.objectContaining({ code: 'ERR_NOT_FOUND' }))
    expect(() => insideNamespace(shim, path, own)).toThrow(expect.objectContaining({ code: 'ERR_NOT_FOUND' }))
  })

  it('the plain file that a crash left is deleted too', () => {
    const directory = mkdtempSync(join(tmpdir(), 'putnext-netns-'))
    try {
      writeFileSync(join(directory, 'stale'), '')
      deleteNamespace(shim, 'stale', directory)
      expect(listNamespaces(directory)).toEqual([])
    } finally {
      rmSync(directory, { recursive: true })
    }
  })

  it('knows the processes in it', async () => {
    const child = spawn('ip', ['netns', 'exec', name, 'sleep', '300'])
    try {
      await until(() => namespacePids(name).length > 0, 'the process')
      expect(namespacePids(name)).toEqual([child.pid])
    } finally {
      child.kill()
      await once(child, 'exit')
    }
    expect(namespacePids(name)).toEqual([])
  })

  it('has settings of its own', () => {
    const here = getSysctl(shim, '', 'net.ipv4.ip_forward')
    const other = here === '1' ? '0' : '1'
    setSysctl(shim, path, 'net.ipv4.ip_forward', other)
    expect(getSysctl(shim, path, 'net.ipv4.ip_forward')).toBe(other)
    expect(getSysctl(shim, '', 'net.ipv4.ip_forward')).toBe(here)
    expect(() => getSysctl(shim, path, 'net.ipv4.nope')).toThrow(
      expect.objectContaining({ code: 'ERR_NOT_FOUND' }),
    )
    expect(() => setSysctl(shim, path, 'net.ipv4.ip_forward', 'x')).toThrow(
      expect.objectContaining({ code: 'ERR_BAD_ARGUMENT' }),
    )
  })

  it('a congestion control that the kernel lacks is told as such, with those that it has', () => {
    const set = () => setSysctl(shim, path, 'net.ipv4.tcp_congestion_control', 'pnx-nope')
    expect(set).toThrow('this kernel has no congestion control pnx-nope')
    expect(set).toThrow(expect.objectContaining({ hint: expect.stringContaining('reno') }))
  })
})

describe.skipIf(reason !== '')(
  titleWithSkipReason('host/namespace: /run/netns in a mount namespace of our own', reason),
  () => {
    const file = (name: string): string =>
      fileURLToPath(new URL(`../../../dist/host/${name}.js`, import.meta.url))
    const create = `Promise.all([import('${file('shim')}'), import('${file('namespace')}')]).then(([{ loadShim }, { createNamespace }]) => {
    process.stdout.write('ready\\n')
    try { createNamespace(loadShim(), 'pnx') } catch (error) { console.log(error.message, error.hint) }
  })`
    /** Runs a script of sh with a /run of its own; `$NODE` makes a namespace called pnx. */
    const inOwnRun = (script: string): string =>
      execFileSync('unshare', ['-m', '--propagation', 'private', 'sh', '-ec', script], {
        encoding: 'utf8',
        env: { ...process.env, NODE: process.execPath, CREATE: create },
      })
    const count = `grep -c ' /run/netns/pnx ' /proc/self/mountinfo`

    it('under a shared /run, as systemd has it, a namespace is mounted once', () => {
      const shared = 'mount -t tmpfs pnx /run; mount --make-shared /run'
      expect(inOwnRun(`${shared}; "$NODE" -e "$CREATE"; ${count}`)).toBe('ready\n1\n')
    })

    it('ip-netns(8): who makes the mount at the same moment holds a lock, and ours waits for it', () => {
      const script = `mount -t tmpfs pnx /run; mkdir /run/netns
      exec 9</run/netns; flock 9
      mkfifo /run/said; "$NODE" -e "$CREATE" >/run/said 9<&- &
      read -r said </run/said
      sleep 0.3
      mount --bind /run/netns /run/netns; mount --make-shared /run/netns
      flock -u 9; wait
      grep -c ' /run/netns .* tmpfs pnx ' /proc/self/mountinfo`
      expect(inOwnRun(script)).toBe('1\n')
    })

    it('a read-only /run is told, with a remedy', () => {
      const script = 'mount -t tmpfs -o ro pnx /run; "$NODE" -e "$CREATE"'
      expect(inOwnRun(script)).toMatch(/\/run is mounted read-only.*EROFS.*tmpfs/)
    })
  },
)
