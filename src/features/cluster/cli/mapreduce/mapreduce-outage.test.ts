// @module-tag long
/** The first request of a command meets a store that loses its leader. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest'
import { STEADY_HEARTBEAT_MS, StoreNode } from '../../../../../test/support/cli/store-node.ts'
import { untilPasses } from '../../../../../test/support/eventually.ts'
import { StoreRefusal } from '../../../../distributed/store/protocol/refusal.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { titleWithSkipReason } from '../../../../stack/host/testing/requirements.ts'
import { EXIT_FAILED } from '../../../../tools/cli/exit-codes.ts'
import { NodeStoreCaller } from '../../../shared/cli/remote/node-store-caller.ts'

// Tasks run in threads, from dist.
const reason = existsSync(new URL('../../../../../dist/index.js', import.meta.url)) ? '' : 'dist is not built'

describe.skipIf(reason !== '')(titleWithSkipReason('a store that loses its leader at once', reason), () => {
  const node = new StoreNode()
  const file = (name: string): string => join(node.directory, name)
  const mapreduce = (output: string) =>
    node.run(`mapreduce n1 --map cat --input ${file('input')} --output ${file(output)}`)

  async function jobsFor(output: string): Promise<string[]> {
    // The command gives the store only three seconds, which a busy machine may exceed.
    const jobs: { id: string; output: string }[] = await untilPasses(async () => {
      const { code, stdout, stderr } = await node.run('job list n1 --json')
      expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
      return JSON.parse(stdout).result
    })
    return jobs.filter(job => job.output === file(output)).map(({ id }) => id)
  }

  /** Makes the next calls of commands fail. The node's own calls take another way. @param isDone - the store does the first */
  function failCalls(errors: Error[], isDone = false): void {
    const { call } = NodeStoreCaller.prototype
    const spy = vi.spyOn(NodeStoreCaller.prototype, 'call')
    for (const [index, error] of errors.entries())
      spy.mockImplementationOnce(async function (this: NodeStoreCaller, procedure, value) {
        if (isDone && index === 0) await call.call(this, procedure, value)
        throw error
      })
  }

  const lost = new StoreRefusal('leader-lost', true)
  const leaderless = new StoreRefusal('not-leader', false)

  beforeAll(async () => {
    writeFileSync(file('input'), 'a\n')
    await node.start(`, member: {cluster: shop, heartbeatMs: ${STEADY_HEARTBEAT_MS}}, mapreduce: true`)
  })
  afterEach(() => void vi.restoreAllMocks())
  afterAll(() => node.end())

  it('"job wait" outlasts it', async () => {
    const { code, stderr } = await mapreduce('waited')
    expect(code, stderr).toBe(0)
    const [id] = await jobsFor('waited')
    failCalls([leaderless])
    expect(await node.run(`job wait n1 ${id}`)).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('the store does not answer'),
    })
  })

  it.each([true, false])('"mapreduce" runs its job once; the store had taken it: %s', async isDone => {
    const output = `taken-${isDone}`
    failCalls([lost, leaderless], isDone)
    const { code, stderr } = await mapreduce(output)
    expect(code, stderr).toBe(0)
    expect(readFileSync(file(`${output}/part-00000`), 'utf8')).toBe('a\t\n')
    expect(await jobsFor(output)).toHaveLength(1)
  })

  it('"mapreduce" names the job if it cannot learn whether the store has taken it', async () => {
    failCalls([lost, new StackError('ERR_HANGUP', 'the node has ended')], true)
    const { code, stderr } = await mapreduce('unsure')
    expect(code).toBe(EXIT_FAILED)
    expect(stderr).toContain(`"putnext job show n1 ${(await jobsFor('unsure'))[0]}"`)
  })

  it('"mapreduce" does not wait for a store that has certainly not taken the job', async () => {
    failCalls([leaderless])
    expect(await mapreduce('refused')).toMatchObject({ code: EXIT_FAILED })
    expect(await jobsFor('refused')).toEqual([])
  })
})
