/** The pictures of the documents show what runs now. `scripts/pictures` draws them again. */
import { expect, it } from 'vitest'
import { drawChange } from './change.ts'
import { drawLayers } from './layers.mjs'
import { drawPacket } from './packet.ts'

it.each([
  ['layers', () => drawLayers('.')],
  ['packet', drawPacket],
  ['change', drawChange],
])('docs/pictures/%s.svg is as scripts/pictures draws it', async (name, draw) => {
  await expect(await draw()).toMatchFileSnapshot(`../../docs/pictures/${name}.svg`)
})
