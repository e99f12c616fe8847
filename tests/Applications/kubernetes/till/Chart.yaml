apiVersion: v2
name: till
description: A chart with a migration hook, a definition, a claim and a random password.
version: 0.1.0
