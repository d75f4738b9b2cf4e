// The picture of docs/benchmarks.md: the first figure of a report, in light, sharp enough for a good screen.
// Usage: node scripts/project/figures/picture.mjs REPORT.html PICTURE.png

import { writeFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { startBrowser } from '../browsers.mjs'

const WIDTH = 960
const PADDING = 14

/** @param {import('puppeteer-core').Page} page with a report, not scrolled @returns {Promise<Buffer>} PNG */
export async function figurePicture(page) {
  await page.setViewport({ width: WIDTH, height: 1_000, deviceScaleFactor: 2 })
  await page.emulateMediaFeatures([{ name: 'prefers-color-scheme', value: 'light' }])
  const box = await (await page.$('svg.plot'))?.boundingBox()
  if (!box) throw new Error('the report has no figure')
  const clip = {
    ...{ x: box.x - PADDING, y: box.y - PADDING },
    ...{ width: box.width + 2 * PADDING, height: box.height + 2 * PADDING },
  }
  return Buffer.from(await page.screenshot({ clip }))
}

if (import.meta.main) {
  const [report, picture] = process.argv.slice(2)
  if (report === undefined || picture === undefined) {
    console.error('figure-picture: REPORT.html PICTURE.png')
    process.exit(1)
  }
  const browser = await startBrowser()
  try {
    const page = await browser.newPage()
    await page.goto(pathToFileURL(report).href)
    writeFileSync(picture, await figurePicture(page))
  } finally {
    await browser.close()
  }
}
