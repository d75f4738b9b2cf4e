/** Debian's libnfs programs on our file server: in a lab, over the kernel's sockets, and while the server dies. */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { RpcClient, sysAuth } from '../../../src/distributed/rpc/index.ts'
import { XdrOpaque } from '../../../src/distributed/rpc/xdr/index.ts'
import { MountV3Client } from '../../../src/features/nfs/service/protocol/mount3-types.ts'
import { Nfsstat3, NfsV3Client } from '../../../src/features/nfs/service/protocol/nfs3-types.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { kernelHost } from '../../../src/stack/kernel/index.ts'
import { NOTHING_SET } from '../../support/nfs/file-site.ts'
import { seededBytes } from '../../support/seed.ts'
import { until } from '../../support/until.ts'
import { MAIN, readerEnvironment } from '../guide/shell.ts'

const reason =
  missing('shim', 'namespaces', 'tun', 'ip') ||
  (existsSync(MAIN) ? '' : 'dist is not built') ||
  (findProgram(['nfs-cp']) === null ? 'there is no nfs-cp' : '')
const hasTshark = findProgram(['tshark']) !== null
const URL_OF_DATA = 'nfs://10.77.1.2/data'
const MIB = 1024 * 1024

describe.skipIf(reason !== '')(titleWithSkipReason('nfs-cp, nfs-ls and nfs-cat', reason), () => {
  const directory = mkdtempSync(join(tmpdir(), 'putnext-nfs-peers-'))
  const env = readerEnvironment(directory)
  const served = join(directory, 'served')
  const path = (name: string): string => join(directory, name)
  const putnext = (...words: readonly string[]): string =>
    execFileSync(process.execPath, [MAIN, ...words], {
      env,
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'pipe'],
    })
  const inside = (node: string, ...words: string[]): string[] => [
    'netns',
    'exec',
    `nfspeers-${node}`,
    ...words,
  ]
  const runOn =
    (node: string) =>
    (...words: readonly string[]): string =>
      execFileSync('ip', inside(node, 'timeout', '100', ...words), {
        encoding: 'utf8',
        stdio: ['ignore', 'pipe', 'pipe'],
      })

  beforeAll(() => {
    mkdirSync(served)
    const data = { directory: served, squash: 'none' }
    const services = { rpcbind: true, nfs: { exports: { data } } }
    const n1 = { addresses: ['10.77.1.2/24'], services }
    const lab = { version: 1, name: 'nfspeers', nodes: { n1, desk: {} }, links: ['desk -- n1'] }
    writeFileSync(path('lab.yaml'), JSON.stringify(lab))
    putnext('lab', 'up', path('lab.yaml'))
  })
  afterAll(() => {
    spawnSync(process.execPath, [MAIN, 'lab', 'down', 'nfspeers'], { env, stdio: 'ignore' })
    rmSync(directory, { recursive: true, force: true })
  })

  it.each(['desk', 'n1'])('copy a file there and back, show it and list it, on %s', node => {
    const run = runOn(node)
    for (const file of [join(served, 'a'), path('b')]) rmSync(file, { force: true })
    const bytes = seededBytes(5 * MIB + 17)
    writeFileSync(path('a'), bytes)
    run('nfs-cp', path('a'), `${URL_OF_DATA}/a`)
    expect(readFileSync(join(served, 'a')).equals(bytes)).toBe(true)
    run('nfs-cp', `${URL_OF_DATA}/a`, path('b'))
    expect(readFileSync(path('b')).equals(bytes)).toBe(true)
    writeFileSync(join(served, 'text'), 'hello\n')
    expect(run('nfs-cat', `${URL_OF_DATA}/text`)).toBe('hello\n')
    expect(run('nfs-ls', URL_OF_DATA)).toMatch(/ 5242897 a$/m)
  })

  it.skipIf(!hasTshark)(
    titleWithSkipReason('tshark knows every call and finds nothing malformed', !hasTshark ? 'no tshark' : ''),
    async () => {
      const run = runOn('desk')
      const file = path('calls.pcapng')
      const capture = spawn(process.execPath, [MAIN, 'capture', 'nfspeers/n1', '-w', file], {
        env,
        stdio: ['ignore', 'ignore', 'pipe'],
      })
      const ended = once(capture, 'exit')
      // The file is there before the capture begins.
      expect(String(await once(capture.stderr, 'data'))).toContain('capturing')
      writeFileSync(path('small'), 'x'.repeat(3_000))
      run('nfs-cp', path('small'), `${URL_OF_DATA}/small`)
      run('nfs-cat', `${URL_OF_DATA}/small`)
      run('nfs-ls', '-R', URL_OF_DATA)
      capture.kill('SIGINT')
      await ended
      // The client has any port below 1024, and some belong to other protocols.
      const options = ['-r', file, '-d', 'tcp.port==2049,rpc']
      const tshark = (...words: readonly string[]): string =>
        execFileSync('tshark', [...options, ...words], {
          encoding: 'utf8',
          stdio: ['ignore', 'pipe', 'ignore'],
        })
      expect(tshark('-Y', '_ws.malformed')).toBe('')
      const procedures = tshark('-Y', 'nfs', '-T', 'fields', '-e', 'nfs.procedure_v3').split(/\s+/)
      // LOOKUP, READ, WRITE, READDIRPLUS.
      for (const number of ['3', '6', '7', '17']) expect(procedures).toContain(number)
    },
  )

  it('the server is killed while a file is written: the client goes on, and the file is right', async () => {
    const bytes = seededBytes(200 * MIB)
    writeFileSync(path('large'), bytes)
    const copy: ChildProcess = spawn('ip', inside('desk', 'nfs-cp', path('large'), `${URL_OF_DATA}/large`), {
      stdio: 'ignore',
    })
    const ended = once(copy, 'exit')
    const file = join(served, 'large')
    await until(() => existsSync(file) && statSync(file).size > 5 * MIB, 'the first of it')
    putnext('lab', 'fault', 'restart', 'n1')
    expect(copy.exitCode).toBe(null)
    expect(await ended).toEqual([0, null])
    expect(readFileSync(file).equals(bytes)).toBe(true)
  })

  it('a client that only waits learns that the server was killed', async () => {
    const program = fileURLToPath(new URL('idle-client.mjs', import.meta.url))
    const client = spawn('ip', inside('desk', process.execPath, program), {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    let said = ''
    client.stdout.on('data', chunk => {
      said += String(chunk)
    })
    await until(() => said === 'answered\n', 'the answer')
    await until(() => existsSync(join(served, '.putnext-nfs-key.clients')), 'the list of clients')
    putnext('lab', 'fault', 'restart', 'n1')
    await until(() => said === 'answered\nECONNRESET\n', 'the end of the connection')
  })

  it('on the kernel’s sockets: a full disk is told as such', async () => {
    const disk = path('disk')
    mkdirSync(disk)
    const program = fileURLToPath(new URL('on-kernel.mjs', import.meta.url))
    const script = 'mount -t tmpfs -o size=4m none "$1" && exec "$2" "$3" "$1"'
    const server = spawn('unshare', ['-m', 'sh', '-c', script, 'sh', disk, process.execPath, program], {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    const ended = once(server, 'exit')
    const port = String((await once(server.stdout, 'data'))[0]).trim()
    const host = kernelHost()
    const place = { address: '127.0.0.1', port: Number(port), transport: 'tcp' } as const
    const credentials = sysAuth({ stamp: 1, machineName: 'here', uid: 0, gid: 0, gids: [] })
    const rpc = await RpcClient.connect(host, { ...place, credentials })
    const [mount, nfs] = [new MountV3Client(rpc), new NfsV3Client(rpc)]
    const mounted = await mount.mnt('/data')
    if (mounted.fhsStatus !== 0) throw new Error(`${mounted.fhsStatus}`)
    const dir = { data: mounted.mountinfo.fhandle }
    const how = { mode: 0, objAttributes: NOTHING_SET } as const
    await nfs.create({ where: { dir, name: 'a' }, how })
    const found = await nfs.lookup({ what: { dir, name: 'a' } })
    if (found.status !== 0) throw new Error(`${found.status}`)
    const file = found.resok.object
    // A program that writes a whole file hears of it, and leaves nothing.
    const put = spawnSync(process.execPath, [MAIN, 'fs', 'put', `nfs://127.0.0.1:${Number(port)}/data/c`], {
      ...{ env, encoding: 'utf8', input: 'x'.repeat(8 * MIB) },
    })
    expect(put).toMatchObject({
      ...{ status: 1, stdout: '', stderr: expect.stringContaining("/data/c: the server's disk is full") },
    })
    const names = readdirSync(`/proc/${server.pid}/root${disk}`)
    expect(names.filter(name => !name.startsWith('.putnext-nfs-key'))).toEqual(['a'])
    let offset = 0
    let status: number
    do {
      const data = XdrOpaque.of(seededBytes(MIB))
      const answer = await nfs.write({ file, offset, count: MIB, stable: 0, data })
      status = answer.status
      if (answer.status === 0) offset += answer.resok.count
    } while (status === 0 && offset < 8 * MIB)
    expect(status).toBe(Nfsstat3.NFS3ERR_NOSPC)
    // What was acknowledged is there, and nothing else.
    expect(await nfs.getattr({ object: file })).toMatchObject({ resok: { objAttributes: { size: offset } } })
    // Somebody removes the file beside the server: its room is there at once.
    rmSync(`/proc/${server.pid}/root${disk}/a`)
    await nfs.create({ where: { dir, name: 'b' }, how })
    const next = await nfs.lookup({ what: { dir, name: 'b' } })
    if (next.status !== 0) throw new Error(`${next.status}`)
    const args = { file: next.resok.object, offset: 0, count: MIB, stable: 0 } as const
    expect(await nfs.write({ ...args, data: XdrOpaque.of(seededBytes(MIB)) })).toMatchObject({ status: 0 })
    await rpc.close()
    server.kill('SIGKILL')
    await ended
  })
})
