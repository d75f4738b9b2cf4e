/** The profiler's counts, on programs whose copies are known. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { transformSync } from 'esbuild'
import { describe, expect, it } from 'vitest'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import type { CopyProfile } from '../../src/tools/copies/profile.ts'
import { profilerProblem } from '../../src/tools/copies/profiler.ts'
import { ROOT } from '../project/tree.ts'
import { NODE, profile, startCopies } from './command.ts'

const reason = profilerProblem() ?? ''
const COPY = 'Buffer.from(Buffer.alloc(1e7))'

const ownLines = ({ places }: CopyProfile): Record<string, number> =>
  Object.fromEntries(
    places.filter(one => one.kind === 'program').map(one => [`${one.file}:${one.line}`, one.bytes]),
  )

describe.skipIf(reason !== '')(titleWithSkipReason('the copy profiler', reason), () => {
  it.each([
    [16, 1 << 8],
    [4_096, 1 << 20],
    [1 << 20, 8 << 20],
  ])('counts copies of %i bytes at their lines, and none twice', async (size, bytes) => {
    const text = readFileSync(join(ROOT, 'test/copies/programs/known-copies.mjs'), 'utf8')
    const known = text
      .split('\n')
      .map((line, at) => [`known.mjs:${at + 1}`, bytes * Number(/\/\/ ([\d.]+)$/.exec(line)?.[1])] as const)
      .filter(([, copied]) => copied > 0)
    const found = await profile(['--', NODE, 'known.mjs', `${size}`, `${bytes}`], { 'known.mjs': text })
    expect(ownLines(found)).toEqual(Object.fromEntries(known))
    expect(found.places.reduce((sum, place) => sum + place.bytes, 0)).toBe(found.copiedBytes)
    const sum = known.reduce((all, [, copied]) => all + copied, 0)
    // The rest is V8's compiler and garbage collector.
    expect(found.copiedBytes).toBeLessThan(1.05 * sum + 3_000_000)
  })

  it("neither counts its own start nor loads fetch, and gives a worker's data a line", async () => {
    const idle = await profile(['--', NODE, 'main.cjs'], {
      'main.cjs': `if (process.moduleLoadList.some(name => name.includes('undici'))) process.exitCode = 1`,
    })
    expect(idle.copiedBytes).toBeLessThan(1_000_000)
    const found = await profile(['--', NODE, 'main.cjs'], {
      'main.cjs': `new (require('worker_threads').Worker)('./thread.cjs', { workerData: Buffer.alloc(1e7) })`,
      'thread.cjs': '',
    })
    expect(ownLines(found)['main.cjs:1']! / 1e7).toBeCloseTo(1, 1)
  })

  it("prints the guide's report for an upload on the kernel's sockets", async () => {
    const files = { 'upload.mjs': readFileSync(join(ROOT, 'docs/examples/programs/upload.mjs'), 'utf8') }
    const { code, stderr } = await startCopies(['--limit', '3.1', '--', NODE, 'upload.mjs'], files).ended
    const wholeCopies = (report: string): string[] => report.match(/^ +1\.00 .*/gm)!.sort()
    const guide = readFileSync(join(ROOT, 'docs/guides/copy-avoidance.md'), 'utf8')
    expect(wholeCopies(stderr)).toEqual(wholeCopies(/^Each byte was.*?^```/ms.exec(guide)![0]))
    expect(stderr).toMatch(/copied 3\.0\d times in user space, and 2\.00 times by the kernel/)
    expect(code).toBe(0)
  })

  it('follows threads, children, source maps and packages', async () => {
    const source = `interface Unused {\n  a: 1\n}\n${COPY}`
    const found = await profile(['--', NODE, 'main.cjs'], {
      'main.cjs': `require('library')()
        require('./out.cjs')
        for (const own of [{}, { env: {} }]) new (require('worker_threads').Worker)('./thread.cjs', own)
        const env = { ...process.env, NODE_OPTIONS: '--max-old-space-size=500' }
        require('child_process').spawn(process.execPath, ['child.cjs'], { env })`,
      'node_modules/library/index.js': `module.exports = () => ${COPY}`,
      'out.cjs': transformSync(source, { loader: 'ts', sourcefile: 'source.ts', sourcemap: 'inline' }).code,
      'source.ts': source,
      'thread.cjs': 'const data = Buffer.alloc(1e4)\nfor (let i = 0; i < 1e3; i++) Buffer.from(data)',
      'child.cjs': `Error.stackTraceLimit = 0\n${COPY}\nconsole.log('no payload')\nprocess.kill(process.pid, 'SIGKILL')`,
    })
    expect(ownLines(found)).toEqual({
      'node_modules/library/index.js:1': 1e7,
      'source.ts:4': 1e7,
      'thread.cjs:2': 2e7,
      'child.cjs:2': 1e7,
    })
    expect(found.places.find(one => one.file?.includes('library'))?.calledFrom).toBe('main.cjs:1')
    expect(found).toMatchObject({ processes: 2, uncounted: [], payload: null, perByte: null })
  })

  it.each([[[]], [['--enable-source-maps']]])(
    'names the built file if its source is missing: %j',
    async flags => {
      const built = transformSync(`\n\n\n${COPY}`, { sourcefile: 'gone.ts', sourcemap: 'inline' }).code
      const found = await profile(['--', NODE, ...flags, 'out.cjs'], { 'out.cjs': built })
      expect(ownLines(found)).toEqual({ 'out.cjs:1': 1e7 })
    },
  )

  it('counts text that a socket encodes, ASCII or not', async () => {
    const found = await profile(['--', NODE, 'main.cjs'], {
      'main.cjs': `const net = require('net'), [ascii, accents] = ['aa', 'é'].map(text => Buffer.alloc(1e6, text).toString())
        const server = net.createServer(socket => socket.resume() && server.close()).listen('socket')
        const socket = net.connect('socket', () => socket.write(accents, () => {
          socket.cork()
          for (let i = 0; i < 49; i++) socket.write(i % 2 ? ascii : accents)
          socket.end()
        }))`,
    })
    expect(found.payload).toMatchObject({ bytes: 5e7, source: 'unix' })
    const encoded = found.places.filter(one => one.name === 'text for socket.write')
    expect(encoded).toMatchObject([{ bytes: 49e6 }, { bytes: 1e6, calledFrom: 'main.cjs:3' }])
    // The text is not encoded a second time. Node also copies some of its reads.
    const others = found.places.filter(one => !encoded.includes(one) && !one.name.includes('StreamReadSlab'))
    expect(others[0]!.perByte).toBeLessThan(0.2)
  })

  it("names Putnext's modules, and the user's line for a call such as copymsg", async () => {
    const found = await profile(['--', NODE, 'main.mjs'], {
      'main.mjs': `import { connect, createServer } from 'putnext/net'
        import { checkNodeConfig, Node } from 'putnext/node'
        import { copymsg, freemsg } from 'putnext/streams'
        const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1' }))
        createServer(node, socket => socket.on('end', () => process.exit()).takeMessages(() => {
          for (let mp; (mp = socket.getmsg()); freemsg(mp)) freemsg(copymsg(mp))
        })).listen(7)
        connect(node, 7, '127.0.0.1').end(Buffer.alloc(5e7))`,
    })
    expect(found.payload?.source).toBe('putnext')
    const large = found.places.filter(one => one.perByte! > 0.5).sort((a, b) => a.kind.localeCompare(b.kind))
    expect(large).toMatchObject([
      { kind: 'program', name: 'copymsg', file: 'main.mjs', line: 6, perByte: expect.closeTo(1, 1) },
      { kind: 'putnext', name: expect.stringMatching(/^socket: /), perByte: expect.closeTo(1, 1) },
    ])
  })
})
