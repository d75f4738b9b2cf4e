/** Generates the reference of TCP's settings from their ranges. */

import {
  CONGESTION_TEXT,
  TCP_SETTING_RANGES,
  type TcpAmount,
} from '../../../src/stack/transport/setting-ranges.ts'
import { TCP_SETTINGS } from '../../../src/stack/transport/settings.ts'
import { formatAmount, settingRangeText } from '../../../src/tools/cli/plumb/plumb-settings.ts'

/** docs/reference/tcp-settings.md. */
export function tcpSettingsReference(): string {
  const rows = (Object.keys(TCP_SETTING_RANGES) as TcpAmount[]).map(name => {
    const range = TCP_SETTING_RANGES[name]
    return `| \`${name}\` | ${formatAmount(TCP_SETTINGS[name], range)} | ${settingRangeText(range)} | ${range.text} |`
  })
  rows.push(
    `| \`congestion\` | ${TCP_SETTINGS.congestion} | [a name](congestion.md#choose-one) | ${CONGESTION_TEXT} |`,
  )
  return `${[
    '# Settings of TCP',
    `These settings apply to all TCP connections of a node. Where possible, a change takes effect with the next segment.

- In a [node file](node-config.md), write \`tcp: {NAME: VALUE}\`.
- On a running node, use \`putnext plumb NODE set tcp NAME=VALUE\`. To list the current values, use \`putnext plumb NODE set tcp\`.
- In a [TCP script](../guides/scripting-tcp.md), write \`{"cmd":"config","tcp":{"NAME":VALUE}}\`.

You can write sizes as \`64KiB\` or \`1MiB\`, and times as \`200ms\`, \`30s\`, \`5m\` or \`2h\`. A number without a unit means bytes or milliseconds.

This page is generated from \`src/stack/transport/setting-ranges.ts\` by \`npx vitest run src/tools/cli -u\`.`,
    `| Setting | Default | Range | Description |\n| --- | --- | --- | --- |\n${rows.join('\n')}`,
  ].join('\n\n')}\n`
}
