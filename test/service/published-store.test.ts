/** Commands reach a replicated store through the published ports of its members. */
import { execFile } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, it, onTestFinished } from 'vitest'
import { closedNetworkArgv } from '../../src/stack/host/closed-network.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { MAIN, readerEnvironment } from '../interop/guide/shell.ts'

const STORE = 'services: { store: { directory: data, replicated: true, electionMs: 5000 } }'
const LAB = `version: 1
name: published
mode: inproc
nodes:
${[1, 2, 3].map(n => `  n${n}: { ${STORE}, ports: ["700${n}:7379"] }`).join('\n')}
links: [{ segment: lan, members: [n1, n2, n3] }]
`
/** The first member that is named begins the store, and leads it. */
const SCRIPT = `trap 'kill $!; wait; cat log >&2' EXIT
putnext lab up lab.yaml >log 2>&1 &
until putnext node status published/n3 >/dev/null 2>&1; do kill -0 $! || exit; sleep 0.2; done
putnext cluster found published/n3 published/n1 published/n2 >&2 || exit
putnext kv put 127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003 colour red >&2
putnext kv get localhost:7002,localhost:7003 colour
putnext kv put 127.0.0.1:7001 colour blue 2>&1; echo "exit code $?"
putnext kv get 127.0.0.1:7003 colour`

const reason = missing('shim', 'namespaces') || (existsSync(MAIN) ? '' : 'dist is not built')

describe.skipIf(reason !== '')(titleWithSkipReason("a follower's published port", reason), () => {
  it("leads to the leader's port if that is listed, and otherwise names the cause", async () => {
    const cwd = mkdtempSync(join(tmpdir(), 'putnext-published-'))
    onTestFinished(() => rmSync(cwd, { recursive: true }))
    writeFileSync(join(cwd, 'lab.yaml'), LAB)
    // The command tries the leader's address in the lab, which must not leave the test.
    const [program, ...words] = [...closedNetworkArgv(), 'sh', '-c', SCRIPT]
    const { stdout } = await promisify(execFile)(program!, words, { cwd, env: readerEnvironment(cwd) })
    expect(stdout.replaceAll(/\s+/g, ' ')).toMatch(
      /^red .*port 7001 is a follower of the store.* does not reach its leader n3 at .*published ports of all members.* exit code 1 red $/,
    )
  })
})
