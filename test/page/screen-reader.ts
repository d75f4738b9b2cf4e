/** The page as a screen reader gets it: from the accessibility tree that Chromium computes, and from live regions. */
import type { CDPSession, KeyInput, Page, SerializedAXNode } from 'puppeteer-core'

/** Most presses of a key in one search. */
const PRESSES_MAX = 60

/** Runs in the page: notes the text of each live region that changes. */
const LISTENER = `
  globalThis.announced = []
  new MutationObserver(changes => {
    const regionOf = ({ target }) =>
      (target.closest ? target : target.parentElement)?.closest('[role=status], [role=alert], [aria-live=polite]')
    for (const region of new Set(changes.map(regionOf))) if (region?.textContent) announced.push(region.textContent)
  }).observe(document.body, { subtree: true, childList: true, characterData: true })`

const namesOf = ({ name = '', children = [] }: SerializedAXNode): string[] => [
  name,
  ...children.flatMap(namesOf),
]

export class ScreenReader {
  private readonly page: Page
  private readonly session: CDPSession

  private constructor(page: Page, session: CDPSession) {
    this.session = session
    this.page = page
  }

  static async start(page: Page): Promise<ScreenReader> {
    await page.evaluate(LISTENER)
    return new ScreenReader(page, await page.createCDPSession())
  }

  announced(): Promise<string[]> {
    return this.page.evaluate('announced') as Promise<string[]>
  }

  /** The role and the name of the element that has the focus. */
  async focused(): Promise<string> {
    const { result } = await this.session.send('Runtime.evaluate', { expression: 'document.activeElement' })
    const { nodes } = await this.session.send('Accessibility.getPartialAXTree', {
      objectId: result.objectId!,
      fetchRelatives: false,
    })
    return `${nodes[0]!.role?.value} ${nodes[0]!.name?.value}`
  }

  async namesIn(selector: string): Promise<string[]> {
    const root = (await this.page.$(selector))!
    return namesOf((await this.page.accessibility.snapshot({ root, interestingOnly: false }))!)
  }

  /** @param keys - a key, perhaps after "Shift+" */
  async pressUntil(keys: string, wanted: RegExp): Promise<void> {
    const { keyboard } = this.page
    const passed: string[] = []
    while (passed.length < PRESSES_MAX) {
      if (keys.startsWith('Shift+')) await keyboard.down('Shift')
      await keyboard.press(keys.replace('Shift+', '') as KeyInput)
      if (keys.startsWith('Shift+')) await keyboard.up('Shift')
      passed.push(await this.focused())
      if (wanted.test(passed.at(-1)!)) return
    }
    throw new Error(`${keys} does not lead to ${wanted}, but to: ${[...new Set(passed)].join('; ')}`)
  }
}
