/**
 * Loss for tests that need a certain packet to be lost. A share of random loss is no substitute in real time, even with
 * a seed: the order of the packets varies, so it may hit none of them, or too many.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { compiledFile } from '../../src/stack/host/package-path.ts'

/**
 * Writes a packet module for a link, which drops chosen packets as they arrive.
 * @param condition - an expression in JavaScript that selects a `packet`, such as `packet.destinationPort === 7`
 * @param numbers - the selected packets to drop, counted from 1 for each pair of source and destination address
 * @returns the path of the module, which is deleted when the test ends
 */
export function dropChosen(condition: string, numbers: readonly number[]): string {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-drop-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const path = join(folder, 'drop-chosen.mjs')
  writeFileSync(
    path,
    `import { definePacketModule, formatAddress } from ${JSON.stringify(compiledFile('packet/index.js'))}
export default definePacketModule({
  name: 'drop-chosen',
  open: () => ({ counts: new Map() }),
  up(packet, { counts }) {
    if (packet.family === 0 || !(${condition})) return
    const pair = formatAddress(packet.source()) + ' ' + formatAddress(packet.destination())
    counts.set(pair, (counts.get(pair) ?? 0) + 1)
    if (${JSON.stringify(numbers)}.includes(counts.get(pair))) packet.drop('chosen')
  },
})
`,
  )
  return path
}
