/** Copies that Node makes for a line of the program. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { profilerProblem } from '../../src/tools/copies/profiler.ts'
import { unseenLines } from '../../src/tools/copies/unseen.ts'
import { ROOT } from '../project/tree.ts'
import { NODE, profile } from './command.ts'

const reason = profilerProblem() ?? ''
const SIZE = 1_000_000

describe.skipIf(reason !== '')(titleWithSkipReason('the copy profiler', reason), () => {
  it("gives Node's copies the line for which it makes them, and counts text once", async () => {
    const text = readFileSync(join(ROOT, 'test/copies/programs/node-copies.mjs'), 'utf8')
    const { places, unseen } = await profile(['--', NODE, 'main.mjs'], { 'main.mjs': text })
    const rows = text.split('\n').flatMap((code, at) => {
      const [, isLeast, copies, upTo = copies] = /\/\/ (>= )?(\d+)(?: to (\d+))?$/.exec(code) ?? []
      if (copies === undefined) return []
      const own = places.filter(one => (one.calledFrom ?? `${one.file}:${one.line}`) === `main.mjs:${at + 1}`)
      const found = own.reduce((sum, { bytes }) => sum + bytes, 0) / SIZE
      // A socket's reads may be joined or trimmed, and a garbage collection may fall into a call.
      const most = isLeast ? Infinity : Number(upTo) + (code.includes('fetch') ? 0.9 : 0.5)
      return { code, found, isRight: found > Number(copies) - 0.01 && found < most }
    })
    expect(rows.length).toBeGreaterThan(40)
    expect(rows.filter(({ isRight }) => !isRight)).toEqual([])
    // A copy that got a line has left its former row.
    const left = places.filter(one =>
      /^unattributed|ValueDeserializer|SliceHelper|PrototypeSet/.test(one.name),
    )
    expect(left.filter(({ bytes }) => bytes > SIZE / 2)).toEqual([])
    // The WebAssembly within fetch is Node's.
    expect(unseen.map(({ kind }) => kind)).toEqual(['files'])
  })

  it('keeps the callers of later work apart, and holds no memory for each call', async () => {
    const { places } = await profile(['--', NODE, '--expose-gc', 'main.cjs'], {
      'main.cjs': `const fs = require('fs'), small = new Response('x')
        const server = require('http').createServer((_, answer) => answer.end(Buffer.alloc(4 * ${SIZE})))
        server.listen(0, '127.0.0.1', async () => {
          const { body } = await fetch('http://127.0.0.1:' + server.address().port)
          small.body
          for await (const chunk of body);
          server.close().closeAllConnections()
          fs.readFile(__filename, 'utf8', () =>
            fs.readFile('/proc/self/smaps', () => loop(0)))
        })
        const heap = () => (gc(), process.memoryUsage().heapUsed)
        const loop = (turn, before) => turn < 600
          ? fs.readFile('/dev/null', 'utf8', () => loop(turn + 1, turn === 100 ? heap() : before))
          : require('assert')(heap() - before < 500_000)`,
    })
    const lineOf = (name: RegExp): string =>
      places
        .filter(one => name.test(one.name) && one.bytes > 10_000)
        .map(one => one.calledFrom ?? `${one.file}:${one.line}`)
        .join()
    expect([lineOf(/^chunk of a body/), lineOf(/^Buffer.concat in .*readFile/)]).toEqual([
      'main.cjs:4',
      // Node reads such a file without Buffer.concat.
      '',
    ])
  })

  it('names what it cannot see, and leaves the program as it is', async () => {
    const { unseen } = await profile(
      ['--', NODE, '--pending-deprecation', '--throw-deprecation', 'main.cjs'],
      {
        'main.cjs': `const assert = require('assert'), fs = require('fs')
        new WebAssembly.Instance(new WebAssembly.Module(Uint8Array.of(0, 97, 115, 109, 1, 0, 0, 0))).exports
        assert.equal(new SharedArrayBuffer(4096).slice().constructor, SharedArrayBuffer)
        new SharedArrayBuffer(4)
        const library = /\\/.*copy-count.so/.exec(fs.readFileSync('/proc/self/maps', 'utf8'))[0]
        process.dlopen({ exports: {} }, library)
        require('child_process').execSync(':')
        const server = require('http2').createServer(() => {}).listen('socket', () => {
          const createConnection = () => require('net').connect('socket')
          const session = require('http2').connect('http://localhost', { createConnection }, () => session.close(() => server.close()))
        })
        const cipher = () => require('crypto').createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16))
        assert.equal(cipher().update('c3a9', 'hex', 'hex'), cipher().update('é', 'utf8', 'hex'))
        assert.throws(() => cipher().update('abc', 'hex'), { code: 'ERR_INVALID_ARG_VALUE' })
        assert.deepEqual([fetch.name, fs.readFile.length, 'noDeprecation' in process], ['fetch', 3, false])
        assert.rejects(Response.prototype.arrayBuffer.call({}), TypeError)`,
      },
    )
    expect(unseenLines(unseen, 256, '/').slice(1)).toEqual([
      'Also not counted, and used by this program:',
      '  copies within WebAssembly (main.cjs:2)',
      '  new typed arrays that copy shared memory (main.cjs:3)',
      '  loops in native addons (copy-count.so)',
      '  text for HTTP/2 that is not ASCII',
      '  programs other than Node.js (sh)',
    ])
  })
})
