/** The settings that both sides announce (RFC 9113 §6.5). */
import {
  FRAME_BYTES,
  faultIf,
  SETTINGS_ENABLE_PUSH,
  SETTINGS_INITIAL_WINDOW_SIZE,
  SETTINGS_MAX_FRAME_SIZE,
  WINDOW_BYTES_MAX,
} from './protocol.ts'

type Setting = readonly [name: number, value: number]

const SETTING_BYTES = 6
const FRAME_BYTES_MAX = 0xff_ffff

export function settingsPayload(settings: readonly Setting[]): Buffer {
  const payload = Buffer.alloc(settings.length * SETTING_BYTES)
  for (const [i, [name, value]] of settings.entries()) {
    payload.writeUInt16BE(name, i * SETTING_BYTES)
    payload.writeUInt32BE(value, i * SETTING_BYTES + 2)
  }
  return payload
}

/** @throws Http2Fault */
export function readSettings(payload: Buffer, isFromServer: boolean): Setting[] {
  faultIf(payload.length % SETTING_BYTES !== 0, 'FRAME_SIZE_ERROR', 'settings are cut off')
  const settings: Setting[] = []
  for (let at = 0; at < payload.length; at += SETTING_BYTES) {
    const [name, value] = [payload.readUInt16BE(at), payload.readUInt32BE(at + 2)]
    faultIf(
      name === SETTINGS_MAX_FRAME_SIZE && (value < FRAME_BYTES || value > FRAME_BYTES_MAX),
      'PROTOCOL_ERROR',
      'frames of such a size are not allowed',
    )
    faultIf(
      name === SETTINGS_INITIAL_WINDOW_SIZE && value > WINDOW_BYTES_MAX,
      'FLOW_CONTROL_ERROR',
      'a window is too large',
    )
    faultIf(
      name === SETTINGS_ENABLE_PUSH && value > (isFromServer ? 0 : 1),
      'PROTOCOL_ERROR',
      'this value of ENABLE_PUSH is not allowed',
    )
    settings.push([name, value])
  }
  return settings
}
