// @module-tag long
/** `putnext fs` against a file server of ours on the kernel's sockets. */
import { execFileSync } from 'node:child_process'
import {
  chmodSync,
  closeSync,
  ftruncateSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  readSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { runLine, type Said } from '../../../../test/support/cli/run-line.ts'
import { RpcStatusError } from '../../../distributed/rpc/server/status-error.ts'
import { PROC_UNAVAIL } from '../../../distributed/rpc/status.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { type KernelHost, kernelHost } from '../../../stack/kernel/index.ts'
import { MountService } from '../service/procedures/mounting.ts'
import { type Exports, Mountstat3 } from '../service/protocol/mount3-types.ts'
import { NfsServer } from '../service/server.ts'

const program = { commands: COMMANDS, groups: GROUPS, internal: [] }
const directory = mkdtempSync(join(tmpdir(), 'putnext-fs-'))
const [data, here] = [join(directory, 'data'), join(directory, 'here')]

let host: KernelHost
let server: NfsServer
let url: string

beforeAll(async () => {
  host = kernelHost({})
  mkdirSync(data)
  server = await NfsServer.start(host, {
    exports: { data: { directory: data, squash: 'none' } },
    port: 0,
    address: '127.0.0.1',
  })
  url = `nfs://127.0.0.1:${server.listening.find(({ transport }) => transport === 'tcp')!.port}`
})
afterAll(async () => {
  await server.close()
  await host.close()
  rmSync(directory, { recursive: true })
})
beforeEach(() => {
  for (const name of readdirSync(data))
    if (!name.startsWith('.putnext-nfs')) rmSync(join(data, name), { recursive: true })
  rmSync(here, { recursive: true, force: true })
  mkdirSync(join(here, 'a/b'), { recursive: true })
})

const fs = (
  words: readonly string[],
  options: { stdin?: string; signal?: AbortSignal } = {},
): Promise<Said> => runLine(program, ['fs', ...words], options)

describe('fs', () => {
  it('put, cat, ls, rm and mount-info, for people and programs', async () => {
    expect(await fs(['put', `${url}/data/a b%20`], { stdin: 'text\n' })).toMatchObject({
      code: 0,
      stdout: '5 B written\n',
    })
    expect(await fs(['cat', `${url}/data/a b%20`])).toMatchObject({ code: 0, stdout: 'text\n', stderr: '' })
    expect((await fs(['ls', `${url}/data`])).stdout).toBe('a b%20\n')
    expect((await fs(['ls', '-l', `${url}/data`])).stdout).toMatch(
      /^-rw-r--r-- {2}\d+:\d+ {2}5 B {2}\d{4}-.* {2}a b%20\n$/,
    )
    const listed = JSON.parse((await fs(['ls', '--json', `${url}/data`])).stdout)
    expect(listed.result.entries).toMatchObject([{ name: 'a b%20', type: 'file', size: 5, mode: '0644' }])
    expect(await fs(['rm', `${url}/data/a b%20`])).toMatchObject({
      code: 0,
      stdout: 'removed /data/a b%20\n',
    })
    expect(await fs(['ls', `${url}/data`])).toMatchObject({ code: 0, stdout: '' })
    expect((await fs(['mount-info', url])).stdout).toMatch(
      /^export +for +space\n\/data +localhost +.* free of .*\n$/,
    )
  })

  it('cp -r copies a directory there and back: bytes, permissions and links', async () => {
    writeFileSync(join(here, 'a/x'), Buffer.alloc(3_000_000, 'abcdefg'), { mode: 0o700 })
    for (let i = 0; i < 40; i++) writeFileSync(join(here, `a/b/f${i}`), `file ${i}`)
    writeFileSync(Buffer.from(join(here, 'a/caf\xe9'), 'latin1'), 'no UTF-8')
    symlinkSync('b/f1', join(here, 'a/l'))
    // What another copy has not finished stays behind.
    writeFileSync(join(here, 'a/.putnext-0123456789abcdef'), 'half')
    const existing = await fs(['cp', '-r', join(here, 'a'), `${url}/data`])
    rmSync(join(here, 'a/.putnext-0123456789abcdef'))
    expect(existing).toMatchObject({ code: 0, stdout: '43 files copied, 2.9 MiB\n' })
    // Whoever has the server could make anybody a program of root's.
    chmodSync(join(data, 'a/x'), 0o4700)
    expect((await fs(['ls', '-l', `${url}/data/a`])).stdout).toMatch(/^-rws------ .* x$/m)
    expect(await fs(['cp', '-r', `${url}/data/a`, join(here, 'back')])).toMatchObject({ code: 0 })
    const namesIn = (path: string): string[] =>
      readdirSync(path, { recursive: true, encoding: 'latin1' }).map(String).sort()
    expect(namesIn(join(here, 'back'))).toEqual(namesIn(join(here, 'a')))
    expect(Buffer.compare(readFileSync(join(here, 'back/x')), readFileSync(join(here, 'a/x')))).toBe(0)
    expect(readFileSync(join(here, 'back/b/f39'), 'utf8')).toBe('file 39')
    expect(statSync(join(here, 'back/x')).mode & 0o7777).toBe(0o700)
    expect(readlinkSync(join(here, 'back/l'))).toBe('b/f1')
  })

  it('cp keeps the holes of a file, there and back', async () => {
    const bytes = Buffer.alloc(9_000_001)
    bytes.write('in the middle', 4_999_999)
    writeFileSync(join(here, 'a/x'), '')
    const file = openSync(join(here, 'a/x'), 'r+')
    writeSync(file, bytes, 4_999_999, 13, 4_999_999)
    ftruncateSync(file, bytes.length)
    closeSync(file)
    expect(await fs(['cp', join(here, 'a/x'), `${url}/data/x`])).toMatchObject({ code: 0 })
    expect(await fs(['cp', `${url}/data/x`, join(here, 'y')])).toMatchObject({ code: 0 })
    for (const copy of [join(data, 'x'), join(here, 'y')]) {
      expect(Buffer.compare(readFileSync(copy), bytes)).toBe(0)
      expect(statSync(copy).blocks * 512).toBeLessThan(1_000_000)
    }
  })

  it('cp does not read the holes of a local file', async () => {
    const size = 2 ** 40
    const file = openSync(join(here, 'huge'), 'w')
    writeSync(file, 'middle', size / 2)
    ftruncateSync(file, size)
    closeSync(file)
    expect(await fs(['cp', join(here, 'huge'), `${url}/data`])).toMatchObject({ code: 0 })
    const [copy, text] = [openSync(join(data, 'huge'), 'r'), Buffer.alloc(6)]
    readSync(copy, text, 0, 6, size / 2)
    closeSync(copy)
    expect([statSync(join(data, 'huge')).size, text.toString()]).toEqual([size, 'middle'])
  })

  it('cp -p keeps the times and permissions of files, links and directories, there and back', async () => {
    writeFileSync(join(here, 'a/b/x'), 'x')
    symlinkSync('b/x', join(here, 'a/l'))
    chmodSync(join(here, 'a/b/x'), 0o666)
    chmodSync(join(here, 'a/b'), 0o777)
    const names = ['', 'b', 'b/x', 'l']
    for (const [at, name] of names.entries()) lutimesSync(join(here, 'a', name), 5, 1_000.25 + at)
    expect(await fs(['cp', '-rp', join(here, 'a'), `${url}/data`])).toMatchObject({ code: 0 })
    expect(await fs(['cp', '-rp', `${url}/data/a`, join(here, 'back')])).toMatchObject({ code: 0 })
    const retained = (top: string): number[][] =>
      names.map(name => lstatSync(join(top, name))).map(({ mode, mtimeMs }) => [mode, mtimeMs])
    expect([retained(join(data, 'a')), retained(join(here, 'back'))]).toEqual([
      retained(join(here, 'a')),
      retained(join(here, 'a')),
    ])
  })

  it('cp takes several sources, of which one may be missing', async () => {
    const [x, y] = [join(here, 'x'), join(here, 'y')]
    for (const path of [x, y]) writeFileSync(path, 'text')
    expect(await fs(['cp', x, y, `${url}/data/new`])).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('is not a directory'),
    })
    expect(await fs(['cp', x, join(here, 'nix'), y, `${url}/data`])).toMatchObject({
      code: 1,
      stdout: '2 files copied, 8 B; not copied: 1\n',
    })
    expect(await fs(['cp', `${url}/data/x`, `${url}/data/y`, join(here, 'a/b')])).toMatchObject({ code: 0 })
    expect(readdirSync(join(here, 'a/b'))).toEqual(['x', 'y'])
  })

  it('cp does not let one source overwrite the copy of another', async () => {
    for (const name of ['x', 'a/x']) writeFileSync(join(here, name), name)
    expect(await fs(['cp', join(here, 'x'), join(here, 'a/x'), `${url}/data`])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('would overwrite the copy of'),
    })
    expect(readFileSync(join(data, 'x'), 'utf8')).toBe('x')
  })

  it('mkdir makes one directory, or with -p all that are missing', async () => {
    expect(await fs(['mkdir', `${url}/data/a`, `${url}/data/b/`])).toMatchObject({
      code: 0,
      stdout: 'made /data/a\nmade /data/b\n',
    })
    for (const path of ['a', 'c/d']) expect((await fs(['mkdir', `${url}/data/${path}`])).code).toBe(1)
    expect(await fs(['mkdir', '-p', `${url}/data/a`, `${url}/data/a/c/d`])).toMatchObject({
      code: 0,
      stdout: 'made /data/a/c\nmade /data/a/c/d\n',
    })
    expect(statSync(join(data, 'a/c/d')).isDirectory()).toBe(true)
  })

  it.each<[string, () => Exports]>([
    ['nothing', () => []],
    ['only "/"', () => [{ exDir: '/', exGroups: [] }]],
    [
      'an error',
      () => {
        throw RpcStatusError.accepted(PROC_UNAVAIL)
      },
    ],
  ])('works with a server that lists %s for its exports', async (_, list) => {
    const spy = vi.spyOn(MountService.prototype, 'export').mockImplementation(list)
    onTestFinished(() => spy.mockRestore())
    expect(await fs(['put', `${url}/data/x`], { stdin: 'text' })).toMatchObject({ code: 0 })
    expect(await fs(['cat', `${url}/data/x`])).toMatchObject({ code: 0, stdout: 'text' })
    expect((await fs(['cat', `${url}/else/x`])).code).toBe(1)
    expect(spy).toHaveBeenCalled()
  })

  it.each<[Awaited<ReturnType<MountService['mnt']>>, RegExp]>([
    [{ fhsStatus: Mountstat3.MNT3ERR_ACCES }, /not for you: the server [^/]*\n$/],
    [
      { fhsStatus: Mountstat3.MNT3_OK, mountinfo: { fhandle: new Uint8Array(8), authFlavors: [6] } },
      /not for you: the server wants other credentials than AUTH_SYS\n$/,
    ],
  ])('mount-info says why an export is refused, without repeating its path: %#', async (answer, text) => {
    const spy = vi.spyOn(MountService.prototype, 'mnt').mockImplementation(() => answer as never)
    onTestFinished(() => spy.mockRestore())
    expect((await fs(['mount-info', url])).stdout).toMatch(text)
  })

  it('cp finds its place as cp(1) does', async () => {
    writeFileSync(join(here, 'a/x'), 'x')
    const copy = async (...words: string[]): Promise<number> => (await fs(['cp', ...words])).code
    expect(await copy(join(here, 'a/x'), `${url}/data/new`)).toBe(0)
    expect(await copy(join(here, 'a/x'), `${url}/data/`)).toBe(0)
    expect(await copy(join(here, 'a/x'), `${url}/data/nix/x`)).toBe(1)
    expect(await copy('-r', `${here}/a/.`, `${url}/data`)).toBe(0)
    expect(await copy('-r', `${url}/data`, `${url}/data`)).toBe(2)
    expect(await copy('-r', `${url}/data/b`, `${url}/data/new`)).toBe(2)
    expect(await copy(`${url}/data/x`, `${url}/data/b`)).toBe(0)
    expect(
      readdirSync(data, { recursive: true })
        .filter(name => !`${name}`.startsWith('.'))
        .sort(),
    ).toEqual(['b', 'b/x', 'new', 'x'])
  })

  it('what cannot be copied keeps nothing else back', async () => {
    for (const name of ['a/x', 'a/y']) writeFileSync(join(here, name), name)
    mkdirSync(join(data, 'a/x'), { recursive: true })
    writeFileSync(join(data, 'a/b'), 'no directory')
    const messages = await fs(['cp', '-r', join(here, 'a'), `${url}/data`])
    expect(messages).toMatchObject({ code: 1, stdout: '1 file copied, 3 B; not copied: 2\n' })
    expect(messages.stderr).toMatch(/a\/b is there already, and is not a directory/)
    expect(messages.stderr).toMatch(/a\/x: /)
    expect(readFileSync(join(data, 'a/y'), 'utf8')).toBe('a/y')
  })

  it('a link at the target leads no file out of it', async () => {
    mkdirSync(join(data, 'a/b'), { recursive: true })
    writeFileSync(join(data, 'a/b/x'), 'x')
    mkdirSync(join(here, 'back/a'), { recursive: true })
    symlinkSync('../../a', join(here, 'back/a/b'))
    const messages = await fs(['cp', '-r', `${url}/data/a`, join(here, 'back')])
    expect(messages).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('is there already, and is not a directory'),
    })
    expect(readdirSync(join(here, 'a'))).toEqual(['b'])
  })

  it('no file takes the place of a pipe or device, and a link to a file stays one', async () => {
    mkdirSync(join(data, 'a'))
    for (const name of ['a/x', 'a/y']) writeFileSync(join(data, name), name)
    for (const at of [join(here, 'a/x'), join(data, 'pipe')]) execFileSync('mkfifo', [at])
    const taken = { code: 1, stderr: expect.stringContaining('is a pipe, which a file cannot replace') }
    expect(await fs(['cp', `${url}/data/a/x`, join(here, 'a/x')])).toMatchObject(taken)
    expect(await fs(['cp', '-r', `${url}/data/a`, here])).toMatchObject(taken)
    expect(await fs(['cp', `${url}/data/a/x`, `${url}/data/pipe`])).toMatchObject(taken)
    expect(await fs(['put', `${url}/data/pipe`], { stdin: 'x' })).toMatchObject(taken)
    expect(await fs(['cp', join(here, 'a/x'), `${url}/data/new`])).toMatchObject({
      ...{ code: 2, stderr: expect.stringContaining('is not a file or directory, but a pipe') },
    })
    for (const at of [join(here, 'a/x'), join(data, 'pipe')]) expect(lstatSync(at).isFIFO(), at).toBe(true)
    expect(readFileSync(join(here, 'a/y'), 'utf8')).toBe('a/y')
    for (const [directory, target] of [
      [here, here],
      [data, `${url}/data`],
    ] as const) {
      symlinkSync('a/y', join(directory, 'l'))
      expect(await fs(['cp', `${url}/data/a/x`, `${target}/l`])).toMatchObject({ code: 0 })
      expect(readlinkSync(join(directory, 'l'))).toBe('a/y')
      expect(readFileSync(join(directory, 'a/y'), 'utf8')).toBe('a/x')
    }
  })

  it('an interrupted copy leaves whole files and nothing else', async () => {
    for (let i = 0; i < 20; i++) writeFileSync(join(here, `a/f${i}`), Buffer.alloc(1_000_000, `${i}`))
    const ended = new AbortController()
    const copying = fs(['cp', '-r', join(here, 'a'), `${url}/data`], { signal: ended.signal })
    while (!readdirSync(data, { recursive: true }).some(name => `${name}`.includes('a/f')))
      await new Promise(done => setTimeout(done, 5))
    ended.abort()
    expect((await copying).code).toBe(130)
    const left = readdirSync(join(data, 'a')).filter(name => name !== 'b')
    expect(left.length).toBeLessThan(20)
    for (const name of left) expect(statSync(join(data, 'a', name)).size, name).toBe(1_000_000)
  })

  it.each([
    [2, ['ls', 'nfs:/x'], 'is not an NFS URL'],
    [2, ['cp', 'a', 'b'], 'neither FROM nor TO is on a server'],
    [1, ['ls', 'nfs://127.0.0.1:1/x'], 'cannot be reached'],
    [1, ['ls', 'nfs://127.0.0.1:1/x'], 'In a lab, add --node LAB/NODE'],
    [1, ['cat', 'URL/data/nix'], '/data/nix: there is no such file'],
    [1, ['cat', 'URL/nix'], 'it exports /data'],
    [2, ['cat', 'URL/data'], 'it is a directory'],
    [2, ['rm', 'URL/data'], 'remove it with -r'],
    [2, ['put', `URL/data/${'x'.repeat(256)}`], 'the name is too long'],
    [2, ['cp', directory, 'URL/data'], 'copy it with -r'],
    [1, ['cp', join(directory, 'nix'), 'URL/data'], 'there is no such file'],
  ])('exit code %i: %j', async (code, words, text) => {
    const messages = await fs(words.map(word => word.replace('URL', url)))
    expect(messages).toMatchObject({ code, stdout: '', stderr: expect.stringContaining(text) })
  })
})
