# The node of scripts/protocols-in-vm. The guest's eth0 is at the other end of tap0.
version: 1
name: protocols-in-vm
forwarding: false
modules: [../../docs/examples/modules/vlan.ts, ../../docs/examples/modules/udp-lite.ts]
protocols: { udp-lite: { coverage: 20 } }
links:
  - { name: tap0, driver: ethernet, device: tap0 }
  - {
      name: vlan10,
      driver: { vlan: { id: 10 } },
      lower: [tap0],
      ethernet: true,
      addresses: [10.72.10.2/24, "fd72:10::2/64"],
    }
  - {
      name: vlan20,
      driver: { vlan: { id: 20 } },
      lower: [tap0],
      ethernet: true,
      addresses: [10.72.20.2/24, "fd72:20::2/64"],
    }
services:
  echo: {}
  own: { udp-lite-echo: { module: ../../docs/examples/services/udp-lite-echo.mjs } }
