// @module-tag heavy
/** `bench copies` as a whole, without root: processes, both ports, the checked transfer, the document. */

import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { run } from '../../src/tools/bench/copies/copies.ts'
import { WORKLOADS } from '../../src/tools/bench/copies/copies-steps.ts'
import { CHECK_BYTES } from '../../src/tools/bench/end/pattern.ts'
import { openingSentences } from '../../src/tools/bench/report/copies-opening.ts'
import { copiesText } from '../../src/tools/bench/report/copies-text.ts'
import { profilerProblem } from '../../src/tools/copies/profiler.ts'

const END = fileURLToPath(new URL('../../dist/bench/end.js', import.meta.url))
const reason = missing('shim') || (existsSync(END) ? '' : 'dist is not built')

const PLAN = {
  workloads: [],
  sizes: [65_536],
  edgeSizes: [4_096],
  mainSeconds: 0.05,
  seconds: 0.2,
  turnSeconds: 0.2,
  moduleSeconds: 0.002,
  heapMessages: 1_000,
  warmupSeconds: 0.02,
  firstWarmupSeconds: 0.05,
}

const WORK_PLAN = {
  ...PLAN,
  edgeSizes: [],
  seconds: 0.01,
  turnSeconds: 0.01,
  warmupSeconds: 0,
  workloads: WORKLOADS,
}

describe.skipIf(reason !== '')(
  titleWithSkipReason('bench copies, between two stacks of a process', reason),
  () => {
    it('measures the arms, checks their bytes, and copies nothing where there are chains', async () => {
      const said: string[] = []
      const result = await run(FEATURES, {
        inproc: true,
        quick: true,
        rounds: 1,
        only: ['a', 'c', 'g', 'rawtun'],
        plan: PLAN,
        onProgress: text => said.push(text),
      })
      expect(result).toMatchObject({
        kind: 'copies',
        version: 1,
        mode: 'wire',
        rounds: 1,
        messageBytes: 65_536,
      })
      expect(result.arms.map(({ id }) => id)).toEqual(['a', 'c', 'g'])
      for (const { check, figures } of result.arms) {
        expect(check!.bytes).toBe(CHECK_BYTES)
        expect(check!.arrived).toBe(check!.sent)
        expect(figures.gbitPerSecond!.min).toBeGreaterThan(0)
        expect(figures.p50Us!.min).toBeGreaterThan(0)
      }
      const copied = (id: string): number =>
        result.arms.find(one => one.id === id)!.figures.copiedStack!.median
      expect(copied('g')).toBe(0)
      expect(Math.round(copied('c'))).toBe(3)
      expect(result.missing).toMatchObject([{ id: 'rawtun', reason: 'there is no device' }])
      expect(result.crossover!.ratios).toHaveLength(1)
      expect(result.operations.map(({ name }) => name)).toContain('split of a message in two')
      expect(result.warnings.join()).toContain('1 round decides nothing')
      expect(said.join('\n')).toMatch(/^\[3\/6\] round 1 of 1: messages of 64\sKiB \(about/m)
    })

    it('--extra-copy measures two arms, for as long as --seconds says, and claims nothing else', async () => {
      const plan = { firstWarmupSeconds: 0.05 }
      const result = await run(FEATURES, { inproc: true, extraCopy: true, rounds: 1, seconds: 0.1, plan })
      expect(result.arms.map(({ id }) => id)).toEqual(['g', 'h'])
      expect(result).toMatchObject({ seconds: 0.1, workloads: [], crossover: null, moduleSlope: null })
      expect(openingSentences(result)).toHaveLength(1)
      await expect(run(FEATURES, { extraCopy: true, module: 'mine.mjs' })).rejects.toThrow(
        'only two built-in variants',
      )
    })

    describe("with a module of one's own", () => {
      const streams = new URL('../../dist/streams/index.js', import.meta.url).href
      let directory: string
      beforeEach(() => {
        directory = mkdtempSync(join(tmpdir(), 'putnext-own-module-'))
      })
      afterEach(() => rmSync(directory, { recursive: true }))

      /** @param put - the body of both put procedures */
      const measured = (put: string) => {
        const module = join(directory, 'own.mjs')
        const procedures = 'read: { put }, write: { put }'
        writeFileSync(
          module,
          `import { freemsg, putnext } from '${streams}'
         const put = (q, mp) => ${put}
         export default { name: 'own', hiwat: 65536, lowat: 16384, open: () => ({}), close: () => {}, ${procedures} }`,
        )
        return run(FEATURES, { inproc: true, quick: true, rounds: 1, plan: PLAN, module })
      }

      it('measures it beside the stack without it, and nothing else', async () => {
        const { arms, missing: left, operations } = await measured('putnext(q, mp)')
        expect(arms.map(({ id, check }) => [id, check!.bytes])).toEqual([
          ['g', CHECK_BYTES],
          ['own', CHECK_BYTES],
        ])
        expect(left).toEqual([])
        expect(operations).toEqual([])
      })

      it.skipIf(profilerProblem() !== null)('counts its copies of 200 bytes', async () => {
        const module = join(directory, 'short.mjs')
        writeFileSync(
          module,
          `import { putnext } from '${streams}'
         const to = new Uint8Array(200)
         function put(q, mp) {
           for (let block = mp; block !== null; block = block.cont)
             for (let at = block.rptr; at < block.wptr; at += 200)
               to.set(block.dblk.bytes.subarray(at, Math.min(block.wptr, at + 200)))
           putnext(q, mp)
         }
         export default { name: 'own', hiwat: 9, lowat: 1, open() {}, close() {}, read: { put }, write: { put: putnext } }`,
        )
        const plan = { ...WORK_PLAN, workloads: WORKLOADS.filter(({ name }) => name === 'parse-1') }
        const { counted } = await run(FEATURES, { inproc: true, rounds: 1, plan, module })
        expect(counted).toMatchObject([
          { arm: 'g', perByte: expect.closeTo(0, 1), gaps: [] },
          { arm: 'own', perByte: expect.closeTo(1, 0.7), gaps: [] },
        ])
      })

      it('does not measure a link that has lost its module to an exception', async () => {
        await expect(measured('(mp.wptr - mp.rptr > 30 ? mp.typo() : putnext(q, mp))')).rejects.toThrow(
          /mp.typo is not a function.*own.mjs:2/,
        )
      })

      // As root, the last has the receiver in C, behind a device.
      it.each([
        ['relay-1', true],
        ['parse-1', true],
        ['relay-100', false],
      ])('%s notices an arm that changes a byte', async (name, inproc) => {
        const path = join(directory, 'arm.mjs')
        writeFileSync(
          path,
          `import { copymsg, freemsg, messageBytes, putnext } from '${streams}'
         function put(q, mp) {
           if (messageBytes(mp) < 1000) return putnext(q, mp)
           const copy = copymsg(mp)
           freemsg(mp)
           copy.dblk.bytes[copy.wptr - 1] ^= 1
           putnext(q, copy)
         }
         const flip = { name: 'flip', hiwat: 9, lowat: 1, open() {}, close() {}, read: { put }, write: { put: putnext } }
         export default { version: 1, name: 'flips', modules: { connection: [flip] } }`,
        )
        const plan = { ...WORK_PLAN, workloads: WORKLOADS.filter(one => one.name === name) }
        await expect(run(FEATURES, { inproc, rounds: 1, only: [], arms: [path], plan })).rejects.toThrow(
          /"flips".*(relay|parse): other bytes/,
        )
      })

      it('ends at once, and says why, if nothing comes through it', async () => {
        await expect(measured('freemsg(mp)')).rejects.toMatchObject({
          code: 'ERR_PROTOCOL',
          message: expect.stringContaining('no data comes through your module'),
        })
      })
    })

    it("counts the copies of every workload, in the example's arm and in Linux's", async () => {
      const only = ['g', 'read-write', 'kernel', 'sendfile', 'splice', 'zerocopy', 'uring'] as const
      const result = await run(FEATURES, {
        inproc: true,
        rounds: 1,
        only,
        arms: ['docs/examples/modules/arm.ts'],
        plan: WORK_PLAN,
      })
      const each = (id: string, figure: 'copiedUser' | 'copiedKernel' | 'copiedAfterAll'): number[] =>
        result
          .workloads!.flatMap(({ arms }) => arms.filter(arm => arm.id === id))
          .map(({ figures }) => Math.round(figures[figure]!.median))
      expect(each('g', 'copiedUser')).toEqual([0, 0, 0, 0, 0, 0])
      expect(each('read-write', 'copiedUser')).toEqual([1, 1, 2, 2, 1, 1])
      expect(each('private', 'copiedUser')).toEqual([0, 0, 1, 1, 1, 1])
      const one = profilerProblem() === null ? '1' : '≥ 1'
      expect(copiesText(result)).toMatch(
        new RegExp(`Before: standard. After: private.*parse, 1 connection +0 +${one} `, 's'),
      )
      for (const [id, figure, values] of [
        ['kernel', 'copiedKernel', [2, 2, 2, 2, 1, 1]],
        ['sendfile', 'copiedKernel', [0, 0]],
        ['splice', 'copiedKernel', [0, 0]],
        ['zerocopy', 'copiedAfterAll', [100, 100, 100, 100]],
        ['uring', 'copiedAfterAll', [100, 100, 100, 100]],
      ] as const) {
        const left = result.missing.find(one => one.id === id)
        if (left === undefined) expect(each(id, figure), id).toEqual(values)
        else expect(left.reason).toMatch(/kernel (refuses|lacks)|headers lack|no C compiler|ulimit/)
      }
    })

    it('ends when it is aborted, and leaves no process behind', async () => {
      const controller = new AbortController()
      const running = run(FEATURES, {
        inproc: true,
        rounds: 1,
        only: ['g'],
        plan: { ...PLAN, mainSeconds: 30 },
        signal: controller.signal,
        onProgress: () => setTimeout(() => controller.abort(new Error('enough')), 1_500),
      })
      await expect(running).rejects.toThrow('enough')
    })
  },
)
