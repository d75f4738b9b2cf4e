import { expect, it } from 'vitest'
import { interfaceBlock, sectionBlock } from '../../stack/module/capture/pcapng.ts'
import { readPcapng } from '../../stack/module/capture/pcapng-reader.ts'
import { CaptureMerge } from './capture-merge.ts'

it.each([false, true])('a merged capture has its closing block unless a write failed: %s', hasFailed => {
  const parts: Uint8Array[] = []
  const merge = new CaptureMerge({ startedAtUs: 0, write: bytes => void parts.push(bytes) }, 0)
  const chunks = [sectionBlock(), interfaceBlock('eth0', 100)]
  const limits = { packets: 0, bytes: 0, ring: 0 }
  merge.add([{ nowUs: 1, piece: { chunks, limits, seen: 0, notRecorded: 0, hasEnded: true } }])
  if (hasFailed) merge.totals.failure = 'the disk is full'
  merge.finish(2)
  expect(readPcapng(Buffer.concat(parts)).isUnfinished).toBe(hasFailed)
})
