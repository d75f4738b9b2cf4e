/** Every kind of action of the map and the plumbing, on a lab that runs. */
import { expect, it, onTestFinished, vi } from 'vitest'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { expectAccessible, findBrowser, startBrowser, visit } from './browser.ts'
import { open, press, runningLab, spot, textOf } from './map-user.ts'

it.skipIf(findBrowser('chrome') === null)(
  titleWithSkipReason(
    'breaks and mends a lab that runs, pushes a module and captures',
    findBrowser('chrome') === null ? 'no Chromium' : '',
  ),
  async () => {
    const browser = await startBrowser()
    onTestFinished(() => browser.close())
    const lab = runningLab()
    const page = await visit(browser, lab, { isDark: true })
    const does = async (on: string, button: string, then: string): Promise<void> => {
      await open(page, on)
      await press(page, button)
      await page.waitForSelector(spot(then))
      await page.waitForSelector('.card', { hidden: true })
    }
    const { happen } = lab.controls!
    const slowLab = vi.spyOn(lab.controls!, 'happen').mockImplementationOnce(async what => {
      await page.waitForSelector('.card [role=status]::-p-text(Waiting)')
      await press(page, 'Cut c → b')
      return happen.call(lab.controls, what)
    })
    await does('link b--c', 'Cut c → b', 'link b--c, cut from c')
    expect(slowLab).toHaveBeenCalledOnce()
    await does('link b--c', 'Join', 'link b--c, works')
    await does('node c', 'Pause', 'node c, paused')
    await does('node c', 'Continue', 'node c, runs')
    await does('node c', 'Kill', 'node c, dead')
    await does('node c', 'Start', 'node c, runs')
    await does('node c', 'Cut c off', 'link b--c, cut by a partition')
    await does('node c', 'Heal', 'link b--c, works')
    await lab.controls!.happen('cut c:80')
    await page.waitForSelector('.badge.impaired ::-p-text(80 cut)')
    await does('node c, runs, c:80 cut', 'Repair c:80', 'node c, runs')
    await page.waitForSelector('.badge.impaired', { hidden: true })

    await open(page, 'node c')
    await press(page, 'Ping')
    await page.waitForSelector('[name=connection].set')
    await page.waitForSelector('.event[title^="from a: ping reply"]')
    await page.waitForSelector('.card', { hidden: true })
    await open(page, 'node c')
    await press(page, 'Stop pinging a')
    await page.waitForSelector('.card', { hidden: true })

    await open(page, 'link b--c')
    await page.locator('[name=loss]').fill('much')
    await page.keyboard.press('Enter')
    await page.waitForSelector('.card [role=alert]::-p-text(much)')
    await expectAccessible(page)
    await page.locator('[name=loss]').fill('5 %')
    await page.keyboard.press('Enter')
    await page.waitForSelector(spot('link b--c, impaired: loss 5%'))
    await page.waitForSelector('.card', { hidden: true })

    await open(page, 'node a')
    await press(page, 'Show plumbing')
    await open(page, 'joint of eth0 below ip')
    await (await page.waitForSelector('[name=module]'))!.select('impair')
    await page.type('[name=options]', 'delay=7\n')
    await page.waitForSelector('.card', { hidden: true })
    await page.waitForSelector('.notices .warn ::-p-text(7 is 7ms)')
    await open(page, 'module impair of eth0')
    await page.waitForSelector('.card dd::-p-text(7)')
    await press(page, 'Remove')
    await page.waitForSelector(spot('module impair'), { hidden: true })

    await open(page, 'joint of eth0 below ip')
    await press(page, 'Capture here')
    await page.waitForSelector('.capture ::-p-text(KiB)')
    await press(page, 'Stop')
    await page.waitForSelector('.capture a[download="a-eth0.pcapng"]')
    expect(await textOf(page, '.capture')).toMatch(/^Captured [1-9]\d* packets on eth0 of a/)
    await page.waitForSelector(spot('module capture'), { hidden: true })
    await press(page, 'Map')
    await page.waitForSelector(`${spot('node a')}:focus`)
  },
)
