apiVersion: v2
name: store
description: A chart that has a store number in three kinds of places, and a hook for both upgrades and uninstalls.
version: 1.0.0
