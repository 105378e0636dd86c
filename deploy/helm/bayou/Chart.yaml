apiVersion: v2
name: bayou
description: Gateways, a Service for the dashboard, and monitoring for Bayou's servers, which the official chart of NATS runs.
version: 0.5.0
appVersion: 0.5.0
