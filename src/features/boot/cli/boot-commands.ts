/** Declarations of the commands that turn a bare process or machine into a node; see {@link CommandSpec}. */
import { type CommandSpec, NODE, type OptionSpec } from '../../../tools/cli/command.ts'

const text = (value: string, summary: string, more: Partial<OptionSpec> = {}): OptionSpec => ({
  type: 'string',
  value,
  summary,
  ...more,
})

const nodeBoot: CommandSpec = {
  name: 'node boot',
  summary: "fetch a new node's configuration from the network, and run the node",
  description:
    'Sets up a node that has no configuration yet. The command finds the boot service through DHCP or ' +
    'DNS, and uses a one-time code to get a certificate from the CA. It then writes node.yaml and ' +
    'runs the node, as "node run" does.\n\n' +
    'If the directory already contains node.yaml, the command only runs that file. In that case it ' +
    'ignores the other options and needs no server. See docs/operation/centre.md#network-boot-pxe.',
  options: {
    device: text('INTERFACE', 'Ethernet interface on which the node requests its own address; needs root', {
      fallback: "use this machine's kernel sockets",
    }),
    directory: text(
      'DIRECTORY',
      "directory for the node's configuration file, certificate and installed packages",
      {
        fallback: '/var/lib/putnext for root, otherwise ~/.local/state/putnext',
      },
    ),
    boot: text('ADDRESS', 'address of the boot service', {
      fallback:
        'the address that DHCP provides. If DHCP provides none, the command looks up the DNS name ' +
        'putnext-boot',
    }),
    centre: text(
      'ADDRESS',
      "address of the centre (the fleet's controller). If you give --centre without --boot, the " +
        'command does not contact a boot service',
      {
        repeat: true,
        fallback:
          'the address that the boot service provides. If it provides none, the command looks up the DNS ' +
          'name putnext-centre',
      },
    ),
    root: text('FINGERPRINT', 'fingerprint or file of the only root CA certificate to accept', {
      fallback: 'from the boot service',
    }),
    code: text('ONCE', 'one-time code from "putnext ca code"; requires --root', {
      fallback:
        'the environment variable PUTNEXT_CODE. If that variable is not set, the code comes from the ' +
        'boot service',
    }),
    authority: text('ADDRESS', 'address of the certificate authority (CA)', {
      fallback:
        "the address that the boot service provides. If it provides none, the command uses the centre's " +
        'host',
    }),
    name: text(
      'NAME',
      "name of the node. If the node's certificate contains a name, that name is used instead",
      {
        fallback:
          'the name that the boot service provides. If it provides none, the name is "m-" followed by the ' +
          'MAC address',
      },
    ),
    label: text('KEY=VALUE', 'add a label to the node, in addition to the labels from the boot service', {
      repeat: true,
    }),
    trusted: text('KEY', 'public key, or key file, that the node trusts to sign packages', {
      repeat: true,
      fallback: 'from the boot service',
    }),
    mac: text('MAC', 'MAC address of the node', {
      fallback:
        'the MAC address of --device. If the kernel has an IP address on that interface, or you give no ' +
        '--device, the command derives a stable MAC address from --directory',
    }),
    timeout: {
      type: 'duration',
      value: 'TIME',
      min: 0,
      summary: 'how long to keep retrying to join. An attempt that has already started is allowed to finish',
      fallback: '2m',
    },
  },
  examples: [
    { command: 'node boot --device eth0', text: 'Boot a node on a network that has a boot service' },
    {
      command: 'node boot --centre 10.77.1.1 --root FINGERPRINT --code ONCE',
      text: 'Join a centre directly, without a boot service and without root',
    },
  ],
  runsUntilStopped: true,
  load: async () => (await import('./node-boot.ts')).nodeBoot,
}

const bootImage: CommandSpec = {
  name: 'boot image',
  groupSummary: 'Boot machines from the network.',
  groupKnownAs: 'pxe dhcp netboot',
  summary: 'build a kernel and an initramfs for booting machines from the network',
  description:
    "Builds a boot image from this machine's Node.js, busybox and Putnext, together with the kernel's " +
    'drivers for NICs and disks.\n\n' +
    'A machine that boots the image runs "putnext node boot". If the machine has an ext4 file system ' +
    'labelled "putnext", the node\'s files are kept on that file system.',
  arguments: [
    {
      name: 'DIRECTORY',
      summary:
        'directory to write the image to. Use the directory that the boot service serves (services.boot ' +
        "in its node's configuration)",
    },
  ],
  options: {
    kernel: text(
      'PLACE',
      'Linux kernel to use. Give a path that ends in boot/vmlinuz-RELEASE, or the directory of an ' +
        'unpacked Debian kernel package',
      {
        fallback: 'the newest kernel in /boot',
      },
    ),
    module: text('NAME', 'additional kernel module to load at boot', { repeat: true }),
  },
  examples: [
    { command: 'boot image /srv/boot', text: 'Build an image with the installed kernel' },
    {
      command: 'boot image --kernel ./linux --module megaraid_sas /srv/boot',
      text: 'Use a kernel unpacked with "dpkg-deb -x FILE.deb linux", and add a RAID driver',
    },
  ],
  load: async () => (await import('./boot-image.ts')).bootImage,
}

const bootLeases: CommandSpec = {
  name: 'boot leases',
  summary: "show a boot service's DHCP leases and each machine's boot progress",
  description:
    'The output also includes configured machines that have not sent a request yet, and unknown ' +
    'machines that the boot service turned away. A booting machine goes through four steps:\n\n' +
    "- firmware: the machine's firmware requests an address.\n" +
    '- ipxe: the iPXE boot loader requests an address.\n' +
    '- script: the boot loader fetches its boot script.\n' +
    '- answer: the new node fetches its settings from the boot service.',
  arguments: [NODE],
  examples: [
    {
      command: 'boot leases head',
      text: 'List the leases, for example to find the MAC address of a new machine',
    },
  ],
  load: async () => (await import('./boot-leases.ts')).bootLeases,
}

export const BOOT_COMMANDS: readonly CommandSpec[] = [nodeBoot, bootImage, bootLeases]
