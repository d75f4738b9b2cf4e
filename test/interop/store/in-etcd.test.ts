/** Three nodes whose store is kept in etcd: commands, leases, elections and members of clusters do there what they do on a store of our own. */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  createNamespace,
  deleteNamespace,
  insideNamespace,
  netnsPath,
} from '../../../src/stack/host/namespace.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import type { Shim } from '../../../src/stack/host/shim.ts'
import { shim as loaded, missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { outputInProcess, runInProcess } from '../../support/cli/in-process.ts'
import { Etcd } from '../../support/etcd.ts'
import { HANG_MS, until } from '../../support/until.ts'
import { MAIN, readerEnvironment } from '../guide/shell.ts'

const reason =
  missing('shim', 'namespaces', 'tun', 'ip') ||
  (existsSync(MAIN) ? '' : 'dist is not built') ||
  (findProgram(['etcd']) === null ? 'no etcd' : '')

const PROGRAM = fileURLToPath(new URL('member-node.mjs', import.meta.url))
const ADDRESS = '10.99.0.1'
const NODES = [1, 2, 3]
const PIECES = ['1', '2', '3', '4', '5', '6']
const run = promisify(execFile)

describe.skipIf(reason !== '')(titleWithSkipReason('a store that is kept in etcd', reason), () => {
  describe.each([1, 3])('%i member(s) of etcd', count => {
    const shim = loaded as Shim
    const netns = `pxk${count}-${process.pid}`
    const directory = mkdtempSync(join(tmpdir(), 'putnext-kept-'))
    const env = readerEnvironment(directory)
    const nodes = new Map<number, { child: ChildProcess; said: string }>()
    let etcd: Etcd[] = []

    const putnext = (...words: string[]): Promise<string> => outputInProcess(env, ...words)
    const leaseRun = async (...words: string[]): Promise<string> =>
      (await run(process.execPath, [MAIN, 'lease', 'run', ...words], { env, timeout: HANG_MS })).stdout

    async function start(number: number): Promise<void> {
      const network = `10.77.${number}`
      const link = { name: `tun${number}`, driver: 'tun', netns, addresses: [`${network}.2/24`] }
      const members = Object.fromEntries(NODES.map(other => [`n${other}`, `10.77.${other}.2`]))
      const config = {
        ...{ version: 1, from: 'anyone', name: `n${number}` },
        links: [{ ...link, kernel: { addresses: [`${network}.1/24`] } }],
        routes: [{ to: '0.0.0.0/0', via: `${network}.1` }],
        services: {
          store: `etcd://${etcd.map(({ port }) => `${ADDRESS}:${port}`).join()}`,
          member: { cluster: 'shop' },
          election: { members, directory: join(directory, `n${number}`) },
        },
      }
      const child = spawn(process.execPath, [PROGRAM, JSON.stringify(config)], { env })
      const node = { child, said: '' }
      for (const stream of [child.stdout, child.stderr])
        stream.on('data', chunk => {
          node.said += String(chunk)
        })
      nodes.set(number, node)
      await until(() => node.said.includes('ready') || child.exitCode !== null, `n${number}`)
      expect(child.exitCode, node.said).toBe(null)
    }

    async function kill(number: number): Promise<void> {
      const { child } = nodes.get(number)!
      nodes.delete(number)
      if (child.exitCode === null && child.signalCode === null && child.kill('SIGKILL'))
        await once(child, 'exit')
    }

    /** Pieces that run now, each once for every node that has it. */
    const atWork = (): string[] =>
      [...nodes.values()]
        .flatMap(({ said }) =>
          PIECES.filter(piece => said.lastIndexOf(`begin ${piece}`) > said.lastIndexOf(`end ${piece}`)),
        )
        .sort()

    beforeAll(async () => {
      createNamespace(shim, netns)
      const inside = <T>(act: () => T): T => insideNamespace(shim, netnsPath(netns), act)
      const ip = (...words: string[]) => execFileSync('ip', ['-n', netns, ...words])
      ip('address', 'add', `${ADDRESS}/32`, 'dev', 'lo')
      ip('link', 'set', 'lo', 'up')
      execFileSync('ip', ['netns', 'exec', netns, 'sysctl', '-qw', 'net.ipv4.ip_forward=1'])
      etcd = await Etcd.startCluster(count, { address: ADDRESS, inside })
      for (const number of NODES) await start(number)
    })
    afterAll(async () => {
      for (const number of [...nodes.keys()]) await kill(number)
      for (const member of etcd) await member.end()
      deleteNamespace(shim, netns)
      rmSync(directory, { recursive: true, force: true })
    })

    it('keys, a lease that runs a command, the members, and an election', async () => {
      await until(() => atWork().join() === PIECES.join(), 'all work')
      await putnext('kv', 'put', 'n1', 'color', 'green')
      expect(await putnext('kv', 'get', 'n2', 'color')).toBe('green\n')
      expect(await putnext('kv', 'list', 'n3', 'co')).toBe('color = green\n')
      expect(await leaseRun('n1', 'job', '--', 'echo', 'mine')).toBe('mine\n')
      expect(await putnext('cluster', 'status', 'n2')).toMatch(/^shop: view \d+, master n\d$/m)
      expect(await putnext('election', 'n1')).toMatch(/agrees to n3/)
    })

    it('a member of etcd dies: it goes on with the others, or when it is back', async () => {
      const held = leaseRun('n2', 'job', '--', 'sh', '-c', 'sleep 3; echo done')
      await until(async () => (await putnext('lease', 'list', 'n1')).includes('job'), 'the lease')
      await etcd[0]!.kill()
      if (count === 1) await etcd[0]!.start()
      await putnext('kv', 'put', 'n1', 'color', 'blue')
      expect(await putnext('kv', 'get', 'n3', 'color')).toBe('blue\n')
      expect(await held).toBe('done\n')
    })

    it('a node dies: the others get its work', async () => {
      await kill(1)
      await until(() => atWork().join() === PIECES.join(), 'the work of n1')
      expect(await putnext('cluster', 'status', 'n2')).toMatch(/master n[23]$/m)
      await putnext('kv', 'remove', 'n3', 'color')
      expect(await runInProcess(env, 'kv', 'get', 'n2', 'color')).toMatchObject({ code: 1 })
    })
  })
})
