version: 1
name: web2
centre: { address: "127.0.0.1:17390", trusted: [../release.pub], catchUpMs: 500 }
