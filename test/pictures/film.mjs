// Makes a moving picture of a page.

import { writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { PNG } from 'pngjs'

const { GIFEncoder, applyPalette, quantize } = createRequire(import.meta.url)('gifenc')

/** Number of the colour that leaves a pixel as it was. */
const UNCHANGED = 255

export class Film {
  /** @type {{ png: Uint8Array, ms: number }[]} */
  frames = []

  /** @param {string} path */
  save(path) {
    const gif = GIFEncoder()
    /** @type {Buffer | null} */
    let before = null
    for (const { png, ms } of this.frames) {
      const { data, width, height } = PNG.sync.read(Buffer.from(png))
      const palette = quantize(new Uint8Array(data), UNCHANGED)
      const pixels = applyPalette(new Uint8Array(data), palette)
      for (let at = 0; before !== null && at < pixels.length; at++)
        if (data.readUInt32LE(at * 4) === before.readUInt32LE(at * 4)) pixels[at] = UNCHANGED
      while (palette.length <= UNCHANGED) palette.push([0, 0, 0])
      gif.writeFrame(pixels, width, height, {
        palette,
        delay: ms,
        transparent: true,
        transparentIndex: UNCHANGED,
        dispose: 1,
      })
      before = data
    }
    gif.finish()
    writeFileSync(path, gif.bytes())
  }
}
