// The measurements of scripts/time-page. Times end when the browser has painted the frame.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { launch } from 'puppeteer-core'
import { findChromium } from './browser.mjs'
import { BUSY_OUTLINE, busyEntries, EVENTS_PER_SECOND } from './busy-lab.mjs'

/** @import { Page } from 'puppeteer-core' */

const LAB = 'docs/examples/labs/dying-leader.yaml'
const STARTS = 3
const CLICKS = 5
/** A click's answer is complete when the page has not changed for this long, in ms. */
const SETTLED_MS = 200
/** Longest wait for a page, in ms. */
const OPEN_MS = 120_000
const FLOOD_MS = 4_000
const BATCH_EVENTS = 200

/** @param {string} path */
const built = path => import(new URL(`../../dist/${path}`, import.meta.url).href)
/** @type {typeof import('../../src/timeline/timeline.ts')} */
const { Timeline } = await built('timeline/timeline.js')
/** @type {typeof import('../../src/view/page-node.ts')} */
const { openPage } = await built('view/page-node.js')
/** @type {typeof import('../../src/view/recording-file.ts')} */
const { RecordingFile } = await built('view/recording-file.js')

/** Runs in the page: notes the last click, and each painted frame in which the map, the lanes or the causes changed. */
const RECORDER = `
  globalThis.painted = []
  addEventListener('click', event => (globalThis.clickMs = performance.timeOrigin + event.timeStamp), true)
  let isPending = false
  new MutationObserver(changes => {
    const counts = ({ target }) => target.parentElement?.closest('.stage, .lanes, .why')
    if (isPending || !changes.some(counts)) return
    isPending = true
    requestAnimationFrame(() => {
      isPending = false
      const newest = Number(document.querySelector('.event:last-child')?.dataset.id ?? -1)
      const { port1, port2 } = new MessageChannel()
      port1.onmessage = () => painted.push({ ms: performance.timeOrigin + performance.now(), newest })
      port2.postMessage(null)
    })
  }).observe(document, { subtree: true, childList: true, attributes: true, characterData: true })`

/** Runs in the page: the middle of an event in view that is not selected. */
const OTHER_EVENT = `[...document.querySelectorAll('.event[aria-selected=false]')]
  .map(card => [card, card.getBoundingClientRect()])
  .map(([card, { x, y, width, height }]) => ({ card, x: x + width / 2, y: y + height / 2 }))
  .filter(({ card, x, y }) => card.contains(document.elementFromPoint(x, y)))
  .map(({ x, y }) => ({ x, y }))[0]`

/** @param {Page} page @returns {Promise<{ms: number, newest: number}[]>} the frames since the last call */
const takeFrames = page => /** @type {never} */ (page.evaluate('painted.splice(0)'))

/** @param {string} name @param {number[]} times */
function report(name, times) {
  const sorted = times.toSorted((a, b) => a - b).map(Math.round)
  const [median, worst] = [sorted[sorted.length >> 1], sorted.at(-1)].map(ms => `${ms}`.padStart(5))
  console.log(`${name.padEnd(44)} median ${median} ms   worst ${worst} ms   of ${times.length}`)
}

/**
 * Opens the page of a `putnext view`.
 * @param {Page} page @param {string} target
 * @param {() => Promise<number>} reached - resolves to the time at which the page got to its goal
 */
async function timeView(page, target, reached) {
  await page.goto('about:blank')
  const startMs = Date.now()
  const command = spawn(process.execPath, ['dist/cli/main.js', 'view', target, '--no-open', '--json'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const ended = once(command, 'exit')
  try {
    const [line] = await once(command.stdout, 'data', { signal: AbortSignal.timeout(OPEN_MS) })
    await page.goto(JSON.parse(line).url)
    return (await reached()) - startMs
  } finally {
    command.kill('SIGINT')
    await ended
  }
}

/** The page moves once it has painted events, and then something else. @param {Page} page */
const timeStart = page =>
  timeView(page, LAB, async () => {
    await page.waitForFunction('painted.filter(({ newest }) => newest >= 0).length > 1', { polling: 50 })
    return (await takeFrames(page)).filter(({ newest }) => newest >= 0)[1]?.ms ?? Number.NaN
  })

/** @param {Page} page @param {number} eventCount */
async function timeRecording(page, eventCount) {
  const directory = mkdtempSync(join(tmpdir(), 'time-page-'))
  try {
    const path = join(directory, 'busy.jsonl')
    const file = new RecordingFile(path, BUSY_OUTLINE)
    for (; file.entries < eventCount; await file.hasRoom()) file.take(busyEntries(file.entries, BATCH_EVENTS))
    await file.close()
    const isWhole = `document.querySelector('.scrubber input')?.max >= ${file.entries - 1} && painted.at(-1)?.newest >= 0`
    const ms = await timeView(page, path, async () => {
      await page.waitForFunction(isWhole, { polling: 50, timeout: OPEN_MS })
      return Date.now()
    })
    report('from the command to a whole recording', [ms])
  } finally {
    rmSync(directory, { recursive: true })
  }
}

/** @param {Page} page @returns {Promise<number>} the time of the last frame; NaN if nothing changed */
async function settle(page) {
  let lastMs = Number.NaN
  for (let round = 0; round < 50; round++) {
    await sleep(SETTLED_MS)
    const frame = (await takeFrames(page)).at(-1)
    if (frame === undefined && round > 0) return lastMs
    lastMs = frame?.ms ?? lastMs
  }
  throw new Error('the page does not come to rest after a click')
}

/** @param {Page} page @param {string} name @param {string | null} selector - null for an event in the lanes */
async function timeClicks(page, name, selector) {
  const times = []
  for (let count = 0; count < CLICKS; count++) {
    if (selector !== null) await page.click(selector)
    else {
      const { x, y } = /** @type {{x: number, y: number}} */ (await page.evaluate(OTHER_EVENT))
      await page.mouse.click(x, y)
    }
    times.push((await settle(page)) - Number(await page.evaluate('clickMs')))
  }
  report(name, times)
}

/** @param {Page} page @param {number} eventCount */
async function timeBusyLab(page, eventCount) {
  const timeline = new Timeline(BUSY_OUTLINE)
  let count = 0
  const addBatch = () => timeline.add(busyEntries((count += BATCH_EVENTS) - BATCH_EVENTS, BATCH_EVENTS))
  while (count < eventCount) addBatch()
  const abilities = () => ({ actions: [], canPlumb: false, pace: null })
  const controls = /** @type {never} */ ({ abilities })
  const served = await openPage({ timeline, controls, origin: 'scripts/time-page' })
  let flood
  try {
    await page.goto(served.url)
    await page.waitForSelector('.event')
    await settle(page)
    await timeClicks(page, 'click: previous election', '[aria-label="Previous fault or election"]')
    await timeClicks(page, 'click: packets on or off', '.kinds [data-kind="packet"]')
    await timeClicks(page, 'click: an event', null)
    await timeClicks(page, 'click: step back', '[aria-label="Step back"]')

    await page.click('#live')
    await settle(page)
    const [firstId, startMs] = [count, Date.now()]
    /** @param {number} id */
    const dueMs = id => startMs + ((id - firstId) * 1_000) / EVENTS_PER_SECOND
    flood = setInterval(() => {
      while (dueMs(count + BATCH_EVENTS) <= Date.now()) addBatch()
    }, 10)
    await sleep(FLOOD_MS)
    const frames = (await takeFrames(page)).filter(({ newest }) => newest >= firstId)
    // An event is at its oldest when the next frame replaces it.
    const ages = frames.map(({ newest }, at) => (frames[at + 1]?.ms ?? startMs + FLOOD_MS) - dueMs(newest))
    report('10,000 a second: age of the newest event', ages)
    await page.hover('.lanes')
    await sleep(SETTLED_MS)
    await timeClicks(page, '10,000 a second: click on an event', null)
  } finally {
    clearInterval(flood)
    await served.close()
  }
}

const executablePath = findChromium()
if (executablePath === null) throw new Error('Chromium is not installed: install the package chromium')
const browser = await launch({ executablePath, args: ['--no-sandbox', '--disable-gpu'] })
try {
  const page = await browser.newPage()
  await page.setViewport({ width: 1_440, height: 860 })
  await page.evaluateOnNewDocument(RECORDER)
  const starts = []
  while (starts.length < STARTS) starts.push(await timeStart(page))
  report('from the command to a page that moves', starts)
  await timeBusyLab(page, Number(process.argv[2]))
  await timeRecording(page, Number(process.argv[2]))
} finally {
  await browser.close()
}
