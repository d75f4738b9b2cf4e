/** The load programs in C report a figure even if one operation outlasts the whole measurement. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { buildPeers, peerPath } from '../../../src/tools/bench/harness/peers.ts'
import { BLOB_BYTES } from '../../../src/tools/bench/http/grpc.ts'

const run = promisify(execFile)
const compiler = findProgram(['cc', 'gcc', 'clang'])
const reason = compiler === null ? 'no C compiler' : ''

const SHORT_PERIOD = ['--seconds=0.01', '--warmup=0.01']
const OPERATION_MS = 50
const SLOW_DISK = `#include <unistd.h>
int fsync(int fd) { return usleep(${OPERATION_MS * 1_000}); }
int fdatasync(int fd) { return fsync(fd); }
`

/** An accepted reply (RFC 5531 §9) whose result is an opaque value of so many bytes. */
function replyTo(call: Buffer, bytes: number): Buffer {
  const reply = Buffer.alloc(32 + bytes)
  reply.writeUInt32BE(0x8000_0000 + 28 + bytes)
  reply.writeUInt32BE(bytes, 28)
  call.copy(reply, 4, 4, 8)
  reply.writeUInt32BE(1, 8)
  return reply
}

describe.skipIf(reason !== '')(titleWithSkipReason('load programs on a slow machine', reason), () => {
  beforeAll(() => buildPeers())

  it('sqlite-load counts a commit that outlasts the period', async ({ skip }) => {
    skip(!existsSync(peerPath('sqlite-load')), 'no libsqlite3-dev')
    const folder = mkdtempSync(join(tmpdir(), 'putnext-slow-disk-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const [source, library] = [join(folder, 'slow.c'), join(folder, 'slow.so')]
    writeFileSync(source, SLOW_DISK)
    await run(compiler!, ['-shared', '-fPIC', '-o', library, source])
    const { stdout } = await run(peerPath('sqlite-load'), [join(folder, 'db'), ...SHORT_PERIOD], {
      env: { ...process.env, LD_PRELOAD: library },
    })
    const { count, perSecond } = JSON.parse(stdout)
    expect(count).toBe(1)
    expect(perSecond).toBeGreaterThan(0)
    // Divided by the period asked for, one commit would give 100.
    expect(perSecond).toBeLessThan(100)
  })

  it.for([
    ['turns', 1],
    ['many', 32],
    ['bulk', 1],
  ] as const)('rpc-load %s counts calls that outlast the period', async ([mode, calls], { skip }) => {
    skip(!existsSync(peerPath('rpc-load')), 'no libtirpc-dev')
    await using server = createServer(socket =>
      socket.on('data', (call: Buffer) =>
        setTimeout(() => socket.write(replyTo(call, mode === 'bulk' ? BLOB_BYTES : 0)), OPERATION_MS),
      ),
    )
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const { port } = server.address() as AddressInfo
    const { stdout } = await run(peerPath('rpc-load'), [mode, '127.0.0.1', String(port), ...SHORT_PERIOD])
    expect(JSON.parse(stdout).count).toBe(calls)
  })
})
